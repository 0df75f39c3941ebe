package due_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
)

func TestTail(t *testing.T) {
	t.Parallel()
	s, at := storeWith(t, "abcde")
	for from, want := range map[int64]string{0: "ab|cd|e|", at[1] + 1: "!|cd|e|", at[4] + 1: "!|", s.Published(): "|"} {
		tail, seen := due.Tail{Store: s, At: from}, ""
		for more := true; more; seen += "|" {
			var err error
			if more, err = tail.Read(2, func(v *message.View) { seen += string(v.Body) }); err != nil {
				seen += "!"
			}
		}
		assert.Equal(t, seen, want, "from %d", from)
		assert.Equal(t, tail.At, s.Published(), "from %d", from)
	}
}

func TestSourceIn(t *testing.T) {
	t.Parallel()
	s, at := storeWith(t, "ab")
	source, slice, err := s.Read(at[1], 0)
	require.NoError(t, err)
	defer slice.Release()
	for name, c := range map[string]struct {
		epoch        uint64
		offset, born int64
		want         bool
	}{
		"of this store":      {s.Epoch(), at[1], 0, true},
		"of another replica": {7, at[1], 0, true},
		"forwarded":          {7, at[1], 5, false},
		"of no record":       {7, at[1] + 1, 0, false},
	} {
		text := due.NewSourceText(c.epoch)
		v := message.View{BornTimestamp: c.born, BornHost: source.BornHost,
			Properties: message.PropertyAppend(nil, message.PropertySource, text.Of(c.offset))}
		if got, ok := due.SourceIn(s, &v); ok != c.want || ok && got != c.offset {
			t.Errorf("%s: got %d, %v", name, got, ok)
		}
	}
}
