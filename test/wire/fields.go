package wire

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// Int64 reads a field of the answer that must be a number.
func (f *Frame) Int64(tb testing.TB, name string) int64 {
	tb.Helper()
	n, err := strconv.ParseInt(f.Ext[name], 10, 64)
	require.NoError(tb, err, "field %s in %v", name, f)
	return n
}

// Int is Int64 for small numbers.
func (f *Frame) Int(tb testing.TB, name string) int {
	tb.Helper()
	return int(f.Int64(tb, name))
}

// Decode reads the answer's body, which must be JSON, into v.
func (f *Frame) Decode(tb testing.TB, v any) {
	tb.Helper()
	require.NoError(tb, json.Unmarshal(f.Body, v), "%v: %q", f, f.Body)
}

func mustJSON(tb testing.TB, v any) []byte { return require.Value(json.Marshal(v))(tb) }

// Must ends the test unless the answer has the code 0, and returns the answer.
func (f *Frame) Must(tb testing.TB) *Frame {
	tb.Helper()
	require.Equal(tb, f.Code, Success, f)
	return f
}

// Fields makes a header from "key=value key=value".
func Fields(format string, args ...any) map[string]string {
	fields := make(map[string]string)
	for field := range strings.FieldsSeq(fmt.Sprintf(format, args...)) {
		key, value, _ := strings.Cut(field, "=")
		fields[key] = value
	}
	return fields
}
