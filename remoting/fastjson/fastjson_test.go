package fastjson_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

func TestStrict(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ in, want string }{
		"strict":                  {`{"a":[1,true,null,"x\"y"]}`, `{"a":[1,true,null,"x\"y"]}`},
		"integer keys":            {`{0:"127.0.0.1:10911",-1:2}`, `{"0":"127.0.0.1:10911","-1":2}`},
		"object keys":             {`{{"q":3,"t":"T"}:{"o":5}}`, `{"{\"q\":3,\"t\":\"T\"}":{"o":5}}`},
		"tabs and lines":          {"{\n\t\"a\":{0:1}\n}", `{"a":{"0":1}}`},
		"single in single quotes": {`{'a':'it\'s "b"'}`, `{"a":"it's \"b\""}`},
		"control characters":      {"[\"a\tb\"]", `["a\u0009b"]`},
		"unknown escape":          {`["\q"]`, `["q"]`},
		"single quotes":           {`{'a':'b'}`, `{"a":"b"}`},
		"trailing commas":         {`{"a":[1,],}`, `{"a":[1]}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, err := fastjson.Strict([]byte(c.in))
			require.True(t, err == nil && string(got) == c.want, "Strict(%s) = %s, %v, want %s", c.in, got, err, c.want)
		})
	}
}

func TestStrict_Broken(t *testing.T) {
	t.Parallel()
	for _, in := range []string{"", "{", `{"a"}`, `{"a":}`, "[1", `"x`, `{"a":1}}`, "{:1}", `["\`, `{{{"a":1}:2}:3}`} {
		got, err := fastjson.Strict([]byte(in))
		assert.Error(t, err, "Strict(%s) = %s, want an error", in, got)
	}
}

func FuzzStrict(f *testing.F) {
	f.Add([]byte(`{0:{"a":[1,{2:3}]}}`))
	f.Add([]byte(`{{"q":3}:{}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		strict, err := fastjson.Strict(data)
		if err != nil {
			return
		}
		again, err := fastjson.Strict(strict)
		require.True(t, err == nil && string(again) == string(strict), "not stable: %q became %q, %v", strict, again, err)
	})
}

// Object keys inside object keys would double the text at every level.
func TestStrict_NestedObjectKeys(t *testing.T) {
	t.Parallel()
	in := strings.Repeat("{", 150) + strings.Repeat("}:1", 149) + "}"
	got, err := fastjson.Strict([]byte(in))
	require.Error(t, err, "Strict = %d bytes, want an error", len(got))
}

func TestUnmarshal_ObjectKeys(t *testing.T) {
	t.Parallel()
	var got struct{ OffsetTable map[string]int64 }
	err := fastjson.Unmarshal([]byte(`{"offsetTable":{{"brokerName":"a","queueId":1,"topic":"T"}:7}}`), &got)
	want := `{"brokerName":"a","queueId":1,"topic":"T"}`
	require.True(t, err == nil && got.OffsetTable[want] == 7, "got %v, %v", got, err)
}

func TestAppendObjectKeyed(t *testing.T) {
	t.Parallel()
	got := fastjson.AppendObjectKeyed(nil, []fastjson.Entry{
		{Key: []byte(`{"q":0}`), Value: []byte("1")}, {Key: []byte(`{"q":1}`), Value: []byte("2")},
	})
	require.Equal(t, string(got), `{{"q":0}:1,{"q":1}:2}`)
}

// FuzzUnmarshal checks that any accepted body yields a value that survives a round trip.
func FuzzUnmarshal(f *testing.F) {
	type body struct {
		N int32
		B bool
		E string `enum:"X,Y"`
		M map[int32]int64
		L []body
	}
	f.Add([]byte(`{"N":"5","B":1,"E":0,/*c*/"M":{-1:+07L} "L":{"N":[2.5],"L":""}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var first, second body
		if fastjson.Unmarshal(data, &first) != nil {
			return
		}
		encoded, err := fastjson.Marshal(first)
		err = errors.Join(err, fastjson.Unmarshal(encoded, &second))
		require.True(t, err == nil && reflect.DeepEqual(first, second), "%+v became %+v, %v", first, second, err)
	})
}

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
