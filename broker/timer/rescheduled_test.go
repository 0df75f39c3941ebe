package timer_test

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/model/firstdue"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// originalMs is the due time that the recalls of these tests name.
const originalMs = startMs + 5*hour + 500

func indexedLab(t *testing.T) *lab { return parallelLab(t, func(l *lab) { l.indexed = true }) }

// recall does what a broker does for the handle of the message with an ID.
func (l *lab) recall(id string) error {
	f := timer.NewFinder(l.service)
	f.Start()
	defer func() { assert.NoError(l.t, f.Close()) }()
	l.settle()
	mayMiss, handle := f.RecallsMayMiss(), message.RecallHandle{Topic: "T", UniqKey: id, DeliverMs: originalMs/1000*1000 + 1}
	l.send("T", "recall", at(handle.DeliverMs), key(id), cancels(id))
	if !mayMiss {
		return nil
	}
	return f.Recall(l.t.(*testing.T).Context(), &handle)
}

func (l *lab) reschedule(t *testing.T, body string, atMs int64) {
	require.Value(l.service.Reschedule(t.Context(), l.idOf(body), atMs))(t)
	l.settle()
}

// giveAway cancels all pending messages as a job does, and returns the records.
func (l *lab) giveAway(t *testing.T) (records []message.View) {
	all := func(int64) bool { return true }
	require.Value(l.service.Sweep(t.Context(), timer.Sweep{ToMs: startMs + 1000*hour, Wants: all, Visit: func(m *timer.Swept) error {
		if err := m.Replace(timer.Replacement{Job: []byte("1:0")}); err != nil {
			return err
		}
		l.settle()
		q := l.store.Queue([]byte(message.TopicTimer), 0)
		records = append(records, rig.Read(t, l.store, require.Value(q.ReadUnit(q.Max()-1))(t)))
		return nil
	}}))(t)
	return records
}

func (l *lab) adopt(t *testing.T, v *message.View) {
	due, _ := message.DueOf(v.Properties)
	require.NoError(t, l.service.Adopt(t.Context(), v, due, 0, []byte("from:1:1:1")))
	l.settle()
}

func TestRecall_FindsARescheduledMessage(t *testing.T) {
	t.Parallel()
	move := func(t *testing.T, from *lab) *lab {
		to := labWith(t, func(l *lab) { l.indexed = true })
		for _, v := range from.giveAway(t) {
			to.adopt(t, &v)
		}
		return to
	}
	for after, then := range map[string]func(*testing.T, *lab) *lab{
		"a restart": func(_ *testing.T, l *lab) *lab { l.reopen(); return l },
		"a move":    move,
		"two moves": func(t *testing.T, l *lab) *lab { return move(t, move(t, l)) },
		"an undone cancel": func(t *testing.T, l *lab) *lab {
			for _, v := range l.giveAway(t) {
				require.NoError(t, l.service.Restore(&v, []byte("2:0")))
			}
			return l
		},
	} {
		for _, toMs := range []int64{60_000, 9 * hour} {
			for _, named := range [][]property{nil, {{"WMQ_TIMER_KEY", "k"}}} {
				t.Run(fmt.Sprintf("after %s, at %d, %v", after, toMs, named), func(t *testing.T) {
					l := indexedLab(t)
					l.send("T", "recalled", append(named, at(originalMs), key("A"))...)
					l.send("T", "kept", at(originalMs), key("B"))
					l.reschedule(t, "recalled", startMs+toMs)
					l.reschedule(t, "kept", startMs+toMs)
					l = then(t, l)
					require.NoError(t, l.recall("A"))
					l.runOut()
					require.Equal(t, l.joined("T"), "kept ")
					copied := rig.Read(t, l.store, require.Value(l.store.Queue([]byte("T"), 2).ReadUnit(0))(t))
					assert.Equal(t, message.PropertyText(copied.Properties, firstdue.Property), "", "in the delivered copy")
				})
			}
		}
	}
}

func TestRecall_BeyondTheIndex(t *testing.T) {
	t.Parallel()
	overflow := func(t *testing.T, l *lab) {
		l.service.FillRescheduled(startMs/1000 + 60)
		for _, id := range []string{"A", "B"} {
			l.send("T", id, at(originalMs), key(id))
			l.reschedule(t, id, startMs+9*hour)
		}
	}
	for name, then := range map[string]func(*lab){
		"takes effect": func(*lab) {},
		"takes effect after a restart, when the index has room again": func(l *lab) { l.settleAt(startMs + hour); l.reopen() },
	} {
		t.Run(name, func(t *testing.T) {
			l := indexedLab(t)
			overflow(t, l)
			then(l)
			for _, id := range []string{"A", "A", "never sent"} {
				require.NoError(t, l.recall(id))
			}
			l.runOut()
			assert.Equal(t, l.joined("T"), "B ")
			assert.False(t, timer.NewFinder(l.service).RecallsMayMiss(), "after the handles have expired")
		})
	}
	t.Run("a cancel by key takes effect too", func(t *testing.T) {
		l := indexedLab(t)
		overflow(t, l)
		f := timer.NewFinder(l.service)
		f.Start()
		defer func() { assert.NoError(t, f.Close()) }()
		l.send("T", "cancel", at(originalMs), key("C"), cancels("A"))
		require.True(t, f.CancelsMayMiss())
		require.NoError(t, f.CancelRescheduled(t.Context(), "T", "A"))
		l.runOut()
		assert.Equal(t, l.joined("T"), "B ")
	})
	t.Run("fails if the store has no key index", func(t *testing.T) {
		l := parallelLab(t)
		overflow(t, l)
		assert.ErrorIs(t, l.recall("A"), store.ErrNotIndexed)
	})
}

func TestRecall_OfAMessageThatWasMovedToAnEarlierTime(t *testing.T) {
	l := indexedLab(t)
	for _, id := range []string{"fired", "recalled", "unmoved"} {
		l.send("T", id, at(originalMs), key(id))
	}
	l.reschedule(t, "fired", startMs+60_000)
	l.reschedule(t, "recalled", startMs+60_000)
	require.NoError(t, l.recall("recalled"))
	l.settleAt(startMs + hour)
	l.reopen()
	assert.ErrorIs(t, l.recall("fired"), timer.ErrTooLate)
	assert.NoError(t, l.recall("recalled"), "a repeated recall")
	assert.NoError(t, l.recall("unmoved"))
	l.runOut()
	assert.Equal(t, l.joined("T"), "fired ")
}

func TestRecall_ThatOvertakesItsRescheduledMessage(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		sentFor int64
		want    string
	}{
		"takes effect":                         {originalMs, ""},
		"spares a later send with the same ID": {originalMs + hour, "m "},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := indexedLab(t), labWith(t)
			from.send("T", "m", at(tc.sentFor), key("A"))
			from.reschedule(t, "m", startMs+9*hour)
			inTransit := from.giveAway(t)
			require.NoError(t, to.recall("A"))
			to.adopt(t, &inTransit[0])
			to.runOut()
			assert.Equal(t, to.joined("T"), tc.want)
		})
	}
}

func TestRecall_FindsAMessageThatAnOlderReleaseHasRescheduledAfterAMove(t *testing.T) {
	from, to := indexedLab(t), labWith(t)
	from.send("T", "m", at(originalMs), key("A"))
	from.reschedule(t, "m", startMs+9*hour)
	v := from.giveAway(t)[0]
	v.Properties = message.PropertyRemove(nil, v.Properties, firstdue.Property)
	to.adopt(t, &v)
	require.NoError(t, to.recall("A"))
	to.runOut()
	assert.Equal(t, to.joined("T"), "")
}
