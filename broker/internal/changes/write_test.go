package changes

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/change"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// started returns a master whose clock stands still, so that only the test takes snapshots.
func started(t *testing.T, alone bool) *Service {
	log, _ := test.NewNullLogger()
	now := clock.NewVirtual(1_900_000_000_000)
	st, err := store.Open(store.Options{
		FS: region.NewMemory(), Clock: now, TagsCode: func(string, []byte) int64 { return 0 }, Log: log, CommitLogFileSize: 8 << 20,
		StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"),
	})
	must(t, err)
	t.Cleanup(func() { must(t, st.Close()) })
	s := New(Options{
		Store: st, Unsaved: new(Unsaved), Config: persist.In(region.NewMemory(), "config"), Clock: now, WireClock: now, Log: log,
		Alone: func() bool { return alone }, Snapshot: func(int64) error { return nil }, Size: func() int { return 0 },
		Put: func(rec *message.Record, done store.Completion) (store.PutResult, bool, error) {
			res, pending := st.Put(rec, done)
			return res, pending, appender.Refusal(res)
		},
	})
	Add(s, change.Topic, Kind[int]{Snapshot: true})
	s.Recover(0, true)
	s.Start()
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

var edit = change.Made{Kind: change.Topic, Name: "T", Row: 1}

// A start applies the records that the snapshots lack, and would overwrite a later change that only the file has.
func TestAppend_ATableThatShrinksIsLoggedUntilTheNextSnapshot(t *testing.T) {
	s := started(t, true)
	want := func(table string, size int, logged bool) {
		t.Helper()
		end := s.opts.Store.LogEnd()
		save := s.Append(size, edit)
		if grown := s.opts.Store.LogEnd() > end; grown != logged || save == logged {
			t.Errorf("%s: logged %t, to be saved %t", table, grown, save)
		}
	}
	want("a small table", smallTable, false)
	want("a large table", smallTable+1, true)
	want("a table that has shrunk", smallTable, true)
	must(t, s.Save())
	want("a small table after a snapshot", smallTable, false)
}

func TestRequire_OnlyABrokerWithoutReplicasSavesWhatTheLogRefuses(t *testing.T) {
	for _, alone := range []bool{true, false} {
		s := started(t, alone)
		s.opts.Store.Seal(errors.New("sealed"))
		save, err := s.Require(smallTable+1, edit)
		var refusal *remoting.Error
		if refused := errors.As(err, &refusal) && refusal.Code == remoting.ServiceNotAvailable; refused == alone || save != alone {
			t.Errorf("alone %t: to be saved %t, %v", alone, save, err)
		}
	}
}
