package longpoll_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// filterLab is a service over a log in which the record at each offset has that offset as its property n.
type filterLab struct {
	*longpoll.Service
	t     *testing.T
	reads atomic.Int64
	gate  sync.RWMutex // a test locks it to stall the reads
}

func startFilterLab(t *testing.T) *filterLab {
	t.Parallel()
	l := &filterLab{t: t}
	l.Service = require.Value(longpoll.New(longpoll.Options{WireClock: clock.NewVirtual(0), Records: l, Log: testlog.Quiet()}))(t)
	l.Start()
	t.Cleanup(func() { assert.NoError(t, l.Close()) })
	return l
}

func (l *filterLab) Record(n int64, _ int32) (store.Slice, error) {
	l.reads.Add(1)
	l.gate.RLock()
	defer l.gate.RUnlock()
	if n < 0 {
		return store.Slice{}, errors.New("unreadable")
	}
	rec := message.Record{Topic: "T", Body: []byte("x"), Properties: fmt.Appendf(nil, "n\x01%d\x02", n)}
	b := make([]byte, message.EncodedLen(&rec))
	message.Encode(b, &rec)
	return store.Slice{Bytes: b}, nil
}

func (l *filterLab) arrive(topic string, offset, n int64) {
	l.Arrived(store.Arrival{Topic: topic, Offset: offset, Unit: store.Unit{CommitLogOffset: n}})
}

// stallAt reports an arrival, and returns when a worker is stuck in reading it.
func (l *filterLab) stallAt(n int64) (resume func()) {
	l.gate.Lock()
	resume = sync.OnceFunc(l.gate.Unlock)
	l.t.Cleanup(resume)
	l.arrive("T", 1, n)
	await.Until(l.t, "the read", func() bool { return l.reads.Load() > 0 })
	return resume
}

// await parks a waiter for the records with the property n.
func (l *filterLab) await(kind longpoll.Kind, group string, conn uint64, n int) answer {
	a := make(answer, 1)
	w := waiter(0, 0, 1000, a)
	w.Kind, w.Group = kind, group
	w.ConnID, w.Filter = conn, require.Value(filter.Compile(filter.TypeSQL92, fmt.Sprint("n = ", n)))(l.t)
	if kind == longpoll.Pull {
		l.Park(w)
	} else {
		require.True(l.t, l.ParkPop(w, retryTopics), "not held")
	}
	return a
}

func TestFilters_ReadEachRecordOnce(t *testing.T) {
	l := startFilterLab(t)
	for n := range 100 {
		l.await(longpoll.Pull, "", 1, n)
		l.await(longpoll.Pop, fmt.Sprint(n), 1, n)
	}
	pulled, popped := l.await(longpoll.Pull, "", 1, 500), l.await(longpoll.Pop, "g", 1, 500)
	l.arrive("T", 1, 500)
	pulled.want(t, longpoll.Arrived)
	popped.want(t, longpoll.Arrived)
	assert.Equal(t, l.reads.Load(), 1, "reads")
	assert.Equal(t, l.Waiting(), 200, "held")
}

func TestFilters_DelayNeitherTheWriterNorOtherConsumers(t *testing.T) {
	l := startFilterLab(t)
	filtered := l.await(longpoll.Pull, "", 1, 7)
	resume := l.stallAt(6)
	plain := pull(l.Service, 0, 2, 1000)
	l.arrive("T", 2, 7)
	plain.want(t, longpoll.Arrived)
	filtered.wantHeld(t)
	resume()
	filtered.want(t, longpoll.Arrived)
}

func TestFilters_PassOnTheWakeUpOfAPopThatLeft(t *testing.T) {
	l := startFilterLab(t)
	first, second := l.await(longpoll.Pop, "g", 1, 7), l.await(longpoll.Pop, "g", 2, 7)
	l.await(longpoll.Pop, "g", 3, 7)
	resume := l.stallAt(7)
	l.ConnClosed(1)
	first.want(t, longpoll.Gone)
	resume()
	second.want(t, longpoll.Arrived)
	assert.Equal(t, l.Waiting(), 1, "held")
}

func TestFilters_LoseNoWakeUpWhenTheyFallBehind(t *testing.T) {
	l := startFilterLab(t)
	pulled, popped := l.await(longpoll.Pull, "", 1, 7), l.await(longpoll.Pop, "g", 1, 7)
	resume := l.stallAt(6)
	for i := range int64(longpoll.MaxUnmatched + 10) {
		l.arrive("T", 2+i, 7+i)
	}
	resume()
	pulled.want(t, longpoll.Arrived)
	popped.want(t, longpoll.Arrived)
}

func TestFilters_LoseNoWakeUpOfADroppedRecordThatArrivedEarly(t *testing.T) {
	l := startFilterLab(t)
	const newest = 2 + longpoll.MaxUnmatched
	l.await(longpoll.Pull, "", 1, 7)
	ahead := make(answer, 1)
	w := waiter(0, newest, 1000, ahead)
	w.Filter = require.Value(filter.Compile(filter.TypeSQL92, "n = 7"))(t)
	l.Park(w)
	resume := l.stallAt(6)
	l.arrive("T", newest, 7)
	for offset := int64(2); offset < newest; offset++ {
		l.arrive("T", offset, 6)
	}
	resume()
	ahead.want(t, longpoll.Arrived)
}

func TestFilters_ResumeAPop(t *testing.T) {
	for name, c := range map[string]struct {
		topic     string
		offset, n int64
	}{
		"for a retry":              {retryTopic, 1, 7},
		"for every 800th record":   {"T", 800, 6},
		"for an unreadable record": {"T", 1, -1},
	} {
		t.Run(name, func(t *testing.T) {
			l := startFilterLab(t)
			a := l.await(longpoll.Pop, "g", 1, 7)
			l.arrive(c.topic, c.offset, c.n)
			a.want(t, longpoll.Arrived)
		})
	}
}

func TestFilters_ManyTagsNeedNoRead(t *testing.T) {
	l := startFilterLab(t)
	a := make(answer, 100)
	for i := range 100 {
		w := waiter(0, 0, 1000, a)
		w.Filter = filter.Tags(nil, []int32{int32(i % 10)})
		l.Park(w)
	}
	l.Arrived(store.Arrival{Topic: "T", Unit: store.Unit{TagsCode: 3}})
	for range 10 {
		a.want(t, longpoll.Arrived)
	}
	assert.Equal(t, l.Waiting(), 90, "held")
	assert.Equal(t, l.reads.Load(), 0, "reads")
}

func TestFilters_TheWriterComparesOnlySomeTags(t *testing.T) {
	l := startFilterLab(t)
	l.await(longpoll.Pull, "", 1, 7)
	l.stallAt(6)
	for range longpoll.MaxImmediate + 5 {
		w := waiter(0, 2, 1000, make(answer, 1))
		w.Filter = filter.Tags(nil, []int32{0})
		l.Park(w)
	}
	l.arrive("T", 2, 6)
	assert.Equal(t, l.Waiting(), 1+5, "held")
}

func TestFilters_SkipWaitersThatCannotUseARecord(t *testing.T) {
	l := startFilterLab(t)
	f := require.Value(filter.Compile(filter.TypeSQL92, "n = 7"))(t)
	ahead, idle := waiter(0, 2, 1000, make(answer, 1)), waiter(0, 0, 1000, make(answer, 1))
	ahead.Filter, idle.Filter = f, f
	idle.Kind, idle.Group = longpoll.Pop, "g"
	idle.Idle = true
	l.Park(ahead)
	require.True(t, l.ParkPop(idle, retryTopics), "not held")
	popped := l.await(longpoll.Pop, "g", 1, 7)
	l.arrive("T", 1, 7)
	popped.want(t, longpoll.Arrived)
	assert.Equal(t, l.Waiting(), 2, "held")
}
