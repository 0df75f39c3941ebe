package sql

import "github.com/wheelmq/wheelmq/message"

// Properties are the properties of one message, parsed once for many expressions. The zero value is empty.
type Properties struct {
	encoded []byte
	pairs   []pair
}

type pair struct{ name, value []byte }

// Parse replaces p with a copy of a record's encoded properties.
func (p *Properties) Parse(encoded []byte) {
	p.encoded, p.pairs = append(p.encoded[:0], encoded...), p.pairs[:0]
	if len(encoded) > shortProperties {
		return // one pass for each expression is cheaper than a search for each mention of a name
	}
	for rest := p.encoded; len(rest) > 0; {
		name, end := message.PropertyBounds(rest)
		if name > 0 {
			p.pairs = append(p.pairs, pair{rest[:name], rest[name+1 : end]})
		}
		rest = message.PropertyRest(rest, end)
	}
}

// EvaluateParsed is Evaluate for parsed properties.
func (e *Expression) EvaluateParsed(p *Properties) Verdict {
	if len(p.pairs) == 0 {
		return e.Evaluate(p.encoded)
	}
	r := row{expression: e, parsed: p}
	return r.truth(e.root)
}

// value returns the last value of a name, or nil.
func (p *Properties) value(name string) []byte {
	for i := len(p.pairs) - 1; i >= 0; i-- {
		if string(p.pairs[i].name) == name {
			return p.pairs[i].value
		}
	}
	return nil
}
