package due_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// storeWith returns a store with one record for each byte of bodies, and the records' log offsets.
func storeWith(t *testing.T, bodies string) (s *store.Store, offsets []int64) {
	r := rig.New(t)
	for _, body := range bodies {
		offsets = append(offsets, r.Put("T", string(body), "").CommitLogOffset)
	}
	return r.Store, offsets
}

func TestScan(t *testing.T) {
	t.Parallel()
	s, at := storeWith(t, "abcd")
	for name, c := range map[string]struct {
		from   []int64
		seen   string // by all searches, in order
		found  []int
		errors int
	}{
		"one read serves all":          {from: []int64{at[2], at[0], at[3]}, seen: "abccddd", found: []int{2, 4, 1}},
		"nothing to read":              {from: []int64{clock.Never, s.MaxCommitLogOffset()}, found: []int{0, 0}},
		"damage spares a later search": {from: []int64{at[0] + 1, at[2]}, seen: "cd", found: []int{0, 2}, errors: 1},
	} {
		log, logged := test.NewNullLogger()
		log.SetLevel(logrus.ErrorLevel)
		var scan due.Scan
		var seen string
		var found []int
		var err error
		for _, from := range c.from {
			err = errors.Join(err, scan.Add(due.Search{
				Store: s, WireClock: clock.Real{}, Log: log, From: from,
				Match: func(v *message.View) bool { seen += string(v.Body); return true },
				Done:  func(n int) error { found = append(found, n); return nil },
			}))
		}
		err = errors.Join(err, scan.Run())
		if err != nil || seen != c.seen || !slices.Equal(found, c.found) || len(logged.Entries) != c.errors {
			t.Errorf("%s: saw %q, found %v, logged %d errors, returned %v", name, seen, found, len(logged.Entries), err)
		}
	}
}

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
