package sql_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/filter/sql"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// The verdicts are those of the official filter, to which test/sqlfilter holds this package.
func TestEvaluate(t *testing.T) {
	t.Parallel()
	const f, y, n, e = sql.False, sql.True, sql.Unknown, sql.Failed
	// The messages: a=1, a=10, a=abc, a=3.5, no a.
	tests := []struct {
		expression string
		want       [5]sql.Verdict
	}{
		{"a > 2", [5]sql.Verdict{f, y, e, e, n}},
		{"2 < a", [5]sql.Verdict{f, y, e, e, n}},
		{"a > 2.0", [5]sql.Verdict{f, y, e, y, n}},
		{"a >= 3000000000", [5]sql.Verdict{f, f, e, e, n}},
		{"a = 10", [5]sql.Verdict{f, y, e, e, n}},
		{"a = '10'", [5]sql.Verdict{f, y, f, f, n}},
		{"'10' = a", [5]sql.Verdict{f, y, f, f, f}},
		{"a <> 1", [5]sql.Verdict{f, y, e, e, n}},
		{"a <> '1'", [5]sql.Verdict{f, y, y, y, n}},
		{"a BETWEEN 1 AND 5", [5]sql.Verdict{y, f, e, e, n}},
		{"a NOT BETWEEN 1 AND 5", [5]sql.Verdict{f, y, e, e, n}},
		{"a BETWEEN 5 AND -1", [5]sql.Verdict{f, f, e, e, n}},
		{"a IN ('1', 'abc')", [5]sql.Verdict{y, f, y, f, n}},
		{"a NOT IN ('abc')", [5]sql.Verdict{y, y, f, y, n}},
		{"a IN ('0','1','2','3','4','5','6','7','8','9')", [5]sql.Verdict{y, f, f, f, n}},
		{"a IS NULL", [5]sql.Verdict{f, f, f, f, y}},
		{"a IS NOT NULL", [5]sql.Verdict{y, y, y, y, f}},
		{"a = b", [5]sql.Verdict{f, f, f, f, y}},
		{"a > a", [5]sql.Verdict{f, f, e, f, n}},
		{"a CONTAINS 'b'", [5]sql.Verdict{f, f, y, f, f}},
		{"a NOT CONTAINS 'b'", [5]sql.Verdict{y, y, f, y, f}},
		{"a STARTSWITH '1'", [5]sql.Verdict{y, y, f, f, f}},
		{"a NOT endswith '0'", [5]sql.Verdict{y, f, y, y, f}},
		{"a CONTAINS ''", [5]sql.Verdict{f, f, f, f, f}},
		{"NOT (a > 2)", [5]sql.Verdict{y, f, e, e, n}},
		{"NOT a = 1", [5]sql.Verdict{f, f, f, f, n}},
		{"a", [5]sql.Verdict{f, f, f, f, n}},
		{"-a < 1", [5]sql.Verdict{n, n, n, n, n}},
		{"a = TRUE", [5]sql.Verdict{f, f, f, f, n}},
		{"TRUE = a", [5]sql.Verdict{e, e, e, e, f}},
		{"a > 2 OR TRUE", [5]sql.Verdict{y, y, e, e, y}},
		{"TRUE OR a > 2", [5]sql.Verdict{y, y, y, y, y}},
		{"a = 1 AND b = 1", [5]sql.Verdict{n, f, e, e, n}},
		{"b = 1 OR a = '1' OR b = 2", [5]sql.Verdict{y, n, n, n, n}},
		{"1 = 1 and TRUE", [5]sql.Verdict{y, y, y, y, y}},
		{"NULL", [5]sql.Verdict{n, n, n, n, n}},
		{"a = 1 whatever 'follows", [5]sql.Verdict{y, f, e, e, n}},
		{"/* one */ a -- two\n = '1'", [5]sql.Verdict{y, f, f, f, n}},
	}
	messages := [5][]byte{headers.Properties("a", "1"), headers.Properties("a", "10"), headers.Properties("a", "abc"), headers.Properties("a", "3.5"), headers.Properties("c", "1")}
	for _, tt := range tests {
		compiled, err := sql.Compile(tt.expression)
		if err != nil {
			t.Error(err)
			continue
		}
		for i, props := range messages {
			assert.Equal(t, evaluate(t, compiled, props), tt.want[i], "%s over %q", tt.expression, props)
			assert.Equal(t, compiled.Match(props), tt.want[i] == sql.True, "%s over %q matches", tt.expression, props)
		}
	}
}

func TestTextsAreRead(t *testing.T) {
	t.Parallel()
	tests := []struct {
		expression, a string
		want          sql.Verdict
	}{
		{"a = 'it''s'", "it's", sql.True},
		{"a CONTAINS '签'", "标签", sql.True},
		{"a = 5", "+5", sql.True},
		{"a = 5", "٥", sql.True},
		{"a = 5", " 5", sql.Failed},
		{"a = 5", "5.0", sql.Failed},
		{"a = 5.0", " 5 ", sql.True},
		{"a = 5.0", "5f", sql.True},
		{"a = 8.0", "0x1p3", sql.True},
		{"a > 1.0", "NaN", sql.True},
		{"a > 1.0", "1e999", sql.True},
		{"a > 1.0", "inf", sql.Failed},
		{"a < 2147483647", "2147483648", sql.Failed},
		{"a > 2147483648", "9223372036854775808", sql.Failed},
		{"a = -2147483648", "-2147483648", sql.True},
		{"a = TRUE", "TrUe", sql.True},
		{"a = FALSE", "yes", sql.True},
	}
	for _, tt := range tests {
		e, err := sql.Compile(tt.expression)
		if err != nil {
			t.Error(err)
		} else if got := e.Evaluate(headers.Properties("a", tt.a)); got != tt.want {
			t.Errorf("%s of %q is %v, want %v", tt.expression, tt.a, got, tt.want)
		}
	}
}

func TestCompile_Refuses(t *testing.T) {
	t.Parallel()
	tests := []struct{ expression, reason string }{
		{"", "a value is expected at position 1"},
		{"a =", "a value is expected at position 4"},
		{"a LIKE 'x%' AND", ""}, // LIKE is not read: the expression is a
		{"a + 1 > 2", ""},       // as is + 1 > 2
		{"a > 'x'", "a property or a number is expected at position 5"},
		{"(a > 1) > 2", "a property or a number is expected at position 1"},
		{"a IN (1)", "a quoted string is expected at position 7"},
		{"a IN ()", "a quoted string is expected at position 7"},
		{"'x' IN ('x')", "IN can only be applied to a property at position 1"},
		{"a CONTAINS b", "a quoted string is expected at position 12"},
		{"a NOT 1", "BETWEEN, IN, CONTAINS, STARTSWITH or ENDSWITH is expected at position 7"},
		{"a BETWEEN 5 AND 1", "the lower bound of BETWEEN is above the upper one at position 11"},
		{"a BETWEEN 5", "AND is expected at position 12"},
		{"a = NULL", "NULL can only be tested with IS at position 5"},
		{"a IS 1", "NULL is expected at position 6"},
		{"TRUE = 1", "a boolean is expected at position 8"},
		{"5", "a condition is expected at position 1"},
		{"a AND 'x'", "a condition is expected at position 7"},
		{"(a = 1", `")" is expected at position 7`},
		{"a = 9223372036854775808", "a number is greater than 9223372036854775807 at position 5"},
		{"a = 1e309", "a number is greater than 1.7976931348623157e+308 at position 5"},
		{"a = 0.0", "a decimal is less than 5e-324 at position 5"},
		{"a = 'x", `no token begins with "'" at position 5`},
		{"a = 1 ; b", `no token begins with ";" at position 7`},
		{"@", `no token begins with "@" at position 1`},
		{strings.Repeat("(", 1001) + "a" + strings.Repeat(")", 1001), "the expression is nested more than 1000 deep at position 1001"},
		{"a" + strings.Repeat(" IS NULL", 1001), "the expression is nested more than 1000 deep at position 8010"},
	}
	for _, tt := range tests {
		_, err := sql.Compile(tt.expression)
		if tt.reason == "" {
			assert.NoError(t, err)
			continue
		}
		var syntax *sql.SyntaxError
		require.True(t, errors.As(err, &syntax), "%.80q: %v, want %s", tt.expression, err, tt.reason)
		assert.True(t, strings.HasSuffix(err.Error(), ": "+tt.reason), "%.80q: %v, want %s", tt.expression, err, tt.reason)
	}
}

func TestCompile_LongChainsAreNotDeep(t *testing.T) {
	t.Parallel()
	e := require.Value(sql.Compile("a = 0" + strings.Repeat(" OR a = 1 AND a = 1", 20_000)))(t)
	assert.True(t, e.Match(headers.Properties("a", "1")), "a chain of 40,000 conditions is evaluated wrongly")
	assert.False(t, e.Match(headers.Properties("a", "2")), "a chain of 40,000 conditions is evaluated wrongly")
}

func TestEvaluate_ManyProperties(t *testing.T) {
	t.Parallel()
	names := strings.Fields("a b c d e f g h i j k l")
	e := require.Value(sql.Compile(strings.Join(names, " = '1' AND ") + " = '1' AND l <> '2'"))(t)
	var props []byte
	for _, name := range names {
		require.False(t, e.Match(props), "matches without %s", name)
		props = message.PropertyAppend(props, name, "1")
	}
	assert.True(t, e.Match(props), "does not match")
	assert.Equal(t, e.Evaluate(headers.Properties("l", "2")), sql.False, "values of another message are seen")
}

// stored is what a record of a Java client has, beside two properties of its own.
var stored = headers.Properties("MSG_REGION", "DefaultRegion", "UNIQ_KEY", "7F00000100002A139A1500C4B0640000", "CLUSTER", "DefaultCluster",
	"region", "eu-west", "price", "17", "WAIT", "true", "TRACE_ON", "true", "TAGS", "orders")

var benched = []struct{ name, expression string }{
	{"text", "region = 'eu-east'"},
	{"integer", "price > 20"},
	{"decimal", "price > 20.5"},
	{"both", "price BETWEEN 5 AND 15 AND region IN ('eu-west', 'eu-east')"},
	{"missing", "colour = 'red'"},
	{"failed", "region > 5"},
	{"many", "a = '1' OR b = '1' OR c = '1' OR d = '1' OR e = '1' OR f = '1' OR g = '1' OR h = '1' OR price = '1'"},
}

func TestEvaluateAllocatesNothing(t *testing.T) {
	for _, bb := range benched {
		e := require.Value(sql.Compile(bb.expression))(t)
		e.Match(stored)
		assert.Equal(t, testing.AllocsPerRun(100, func() { e.Match(stored) }), 0, "%s: allocations", bb.name)
	}
}

// FuzzCompile holds any text to what must be true of all: neither it nor any properties stop the
// server, and what is compiled means the same in parentheses, and the opposite behind NOT.
func FuzzCompile(f *testing.F) {
	for _, text := range []string{
		"", "a > 2 AND b = 'x'", "a BETWEEN 1 AND 5 OR NOT (b IS NULL)", "a IN ('x', 'it''s')", "price NOT CONTAINS '1' -- c\n", "/* c */ TRUE = a",
		"-a < .5e3 AND +b <> 10L", "a NOT BETWEEN b AND 0x1 trailing 'text", "a > '", "((((a", "\x00é",
	} {
		f.Add(text, string(headers.Properties("a", "1", "b", "x", "price", "3.5")))
	}
	f.Fuzz(func(t *testing.T, text, props string) {
		e, err := sql.Compile(text)
		if err != nil {
			assert.NotEqual(t, err.Error(), "", "no reason")
			return
		}
		got := evaluate(t, e, []byte(props))
		// A parenthesis of what follows the expression, and is not read, would be part of it.
		if strings.ContainsAny(text, "()") {
			return
		}
		if whole, err := sql.Compile("(" + text + "\n)"); err == nil {
			assert.Equal(t, whole.Evaluate([]byte(props)), got, text)
			opposite := require.Value(sql.Compile("NOT (" + text + "\n)"))(t)
			want := [...]sql.Verdict{sql.False: sql.True, sql.True: sql.False, sql.Unknown: sql.Unknown, sql.Failed: sql.Failed}[got]
			assert.Equal(t, opposite.Evaluate([]byte(props)), want, "%q is %v, its opposite", text, got)
		}
	})
}

// evaluate returns a verdict, which must be the same for encoded and for parsed properties.
func evaluate(t *testing.T, e *sql.Expression, encoded []byte) sql.Verdict {
	t.Helper()
	var parsed sql.Properties
	parsed.Parse(encoded)
	verdict := e.Evaluate(encoded)
	assert.Equal(t, e.EvaluateParsed(&parsed), verdict, "the verdict for the parsed %q", encoded)
	return verdict
}

func TestEvaluateParsed_UnusualProperties(t *testing.T) {
	for _, text := range []string{"a = 1", "a IS NULL"} {
		e := require.Value(sql.Compile(text))(t)
		for _, encoded := range []string{
			"", "a\x011", "a\x01\x02b\x011", "a\x011\x02a\x012\x02", "a\x011\x02a\x01\x02", strings.Repeat("b\x012\x02", 300) + "a\x011",
		} {
			evaluate(t, e, []byte(encoded))
		}
	}
}
