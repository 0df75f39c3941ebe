package fastjson_test

import (
	"encoding/json"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

var measured = map[string]int{
	``: 0, `text [1,2]`: 0, "\x00[1,2]": 0, `{"a":1,"b":"[{,"}`: 1, `{"a":null,"b":{},"c":[1,"x",null]}`: 7,
	"\uFEFF/*[*/ Set[1 2 'x\\'']": 4, `[1] [2,3]`: 2, `{{"q":3}:{}}`: 3, `[[1,`: 3, `]]`: 0, `["x\`: 2,
}

func TestMeasure(t *testing.T) {
	for text, want := range measured {
		assert.Equal(t, fastjson.Measure([]byte(text)).Entries, want, "%q: entries", text)
	}
}

// FuzzMeasure looks for a text that hides entries from Measure.
func FuzzMeasure(f *testing.F) {
	for text := range measured {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		got := fastjson.Measure(data)
		var value any
		if strict, err := fastjson.Strict(data); err == nil && json.Unmarshal(strict, &value) == nil && got.Entries < nested(value) {
			t.Fatalf("%q has %d entries, not %d", data, nested(value), got.Entries)
		}
	})
}

// nested counts the elements of all lists in a value.
func nested(value any) (n int) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			n += 1 + nested(element)
		}
	case map[string]any:
		for _, member := range v {
			n += nested(member)
		}
	}
	return n
}
