package reserve

import (
	"net/netip"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/change"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The service is not started, so only an edit hides messages.
func TestEdited_HidesWhatEitherTimeHasLetExpire(t *testing.T) {
	log, _ := test.NewNullLogger()
	now := clock.NewVirtual(1_900_000_000_000)
	st, err := store.Open(store.Options{
		FS: region.NewMemory(), Clock: now, TagsCode: func(string, []byte) int64 { return 0 }, Log: log, CommitLogFileSize: 8 << 20,
		StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"),
	})
	must(t, err)
	t.Cleanup(func() { must(t, st.Close()) })
	differences, err := difference.NewSet("")
	must(t, err)
	topics, err := topic.New(topic.Options{Clock: now, Log: log, Differences: differences, Cluster: "C", Broker: "B"})
	must(t, err)
	s := New(Options{
		Store: st, Topics: topics, Journal: change.NoJournal{}, Clock: now, WireClock: now, Log: log,
		LogMs: func() int64 { return 3_600_000 }, Moved: func() {},
	})
	edit := func(name string, edits map[string]string) {
		config := topic.Config{TopicName: name, ReadQueueNums: 1, WriteQueueNums: 1, Attributes: edits}
		_, err := topics.Update(config)
		must(t, err)
		must(t, s.Edited(&config))
	}
	short, long := map[string]string{"+reserve.time": "1m"}, map[string]string{"+reserve.time": "90d"}
	for name, c := range map[string]struct{ before, after map[string]string }{
		"longer": {short, long}, "shorter": {long, short}, "removed": {short, map[string]string{"-reserve.time": ""}},
	} {
		edit(name, c.before)
		for range 2 {
			if res, _ := st.Put(&message.Record{Topic: name, Body: []byte("m")}, nil); !res.OK() {
				t.Fatal(res.Status)
			}
			now.Set(now.NowMillis() + 40_000)
		}
		edit(name, c.after)
		if hidden := st.Queue([]byte(name), 0).Min(); hidden != 1 {
			t.Errorf("a %s time hides %d messages, want the older one", name, hidden)
		}
	}
}
