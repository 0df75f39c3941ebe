package due_test

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// storeWith returns a store with one record for each byte of bodies, and the records' log offsets.
func storeWith(t *testing.T, bodies string) (s *store.Store, offsets []int64) {
	t.Helper()
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	s, err := store.Open(store.Options{
		Memory: region.NewMemory(), Log: testlog.Quiet(), StoreHost: host, MaxMessageSize: 1 << 10, CommitLogFileSize: 256 << 10,
		Clock: clock.Real{}, TagsCode: func(string, []byte) int64 { return 0 },
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() })
	require.NoError(t, s.Start())
	for _, body := range []byte(bodies) {
		res, _ := s.Put(&message.Record{Topic: "T", Body: []byte{body}, BornHost: host, StoreHost: host}, nil)
		require.True(t, res.OK(), "put: %+v", res)
		offsets = append(offsets, res.CommitLogOffset)
	}
	return s, offsets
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
