package sql

import (
	"sync"

	"github.com/wheelmq/wheelmq/message"
)

// row is one message under evaluation.
type row struct {
	expression *Expression
	properties []byte
	values     [][]byte    // by slot, when they were all looked for at once
	parsed     *Properties // instead of properties
}

// fewNames is the number of properties up to which separate lookups beat one pass over all.
const fewNames = 8

// shortProperties is the length in bytes up to which each mention of a name may search the properties again.
const shortProperties = 1024

// rows has the values of expressions with many names.
var rows = sync.Pool{New: func() any { return new([][]byte) }}

// bind looks for all properties at once and keeps them in values.
func (r *row) bind(values *[][]byte) {
	if n := len(r.expression.names); cap(*values) < n {
		*values = make([][]byte, n)
	}
	r.values = (*values)[:len(r.expression.names)]
	for rest := r.properties; len(rest) > 0; {
		name, end := message.PropertyBounds(rest)
		if name > 0 {
			if slot, asked := r.expression.slots[string(rest[:name])]; asked {
				r.values[slot] = rest[name+1 : end]
			}
		}
		rest = message.PropertyRest(rest, end)
	}
}

// property returns a property's value, nil when it is missing.
func (r *row) property(slot int) []byte {
	if r.parsed != nil {
		return r.parsed.value(r.expression.names[slot])
	}
	if r.values != nil {
		return r.values[slot]
	}
	return message.PropertyValue(r.properties, r.expression.names[slot])
}
