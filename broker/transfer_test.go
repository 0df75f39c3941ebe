package broker_test

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// drainInto orders a drain of the labs' group, whose name server lists one other master. serve gets the batches.
func drainInto(t *testing.T, serve func(batch []byte) *remoting.Command, labs ...*lab) {
	addr := listen(t, func(req *remoting.Command) remoting.Reply {
		if req.Code == remoting.GetDrainStatus {
			body, _ := json.Marshal(remoting.DrainStatus{State: remoting.DrainServing})
			return remoting.Reply{Body: body}
		}
		if _, records, _ := bytes.Cut(req.Body, []byte("\n")); len(records) == 0 {
			return remoting.Reply{}
		}
		return remoting.Reply{Code: serve(req.Body).Code}
	})
	for _, l := range labs {
		l.route.Store(&remoting.TopicRouteData{
			BrokerDatas: []remoting.BrokerData{{BrokerName: "other", Cluster: l.config.BrokerClusterName, BrokerAddrs: map[int64]string{0: addr}}},
			QueueDatas:  []remoting.QueueData{{BrokerName: "other", Perm: 6}},
		})
	}
	labs[0].call(remoting.DrainBroker, nil, []byte("{}"))
}

var refusal = &remoting.Command{Code: remoting.SystemError}

// The target stores the message, but the source does not hear of it until after the event.
func TestTransfer_SourceKeepsWhatItOwes(t *testing.T) {
	t.Parallel()
	var trials sync.WaitGroup
	defer trials.Wait()
	for name, event := range events {
		trials.Go(func() {
			t.Run(name, func(t *testing.T) {
				r, target := newTrial(t, sample{pins: true}, restores(name)), opened(t)
				target.setQueues("T", 1, 1)
				var heard, confirmed atomic.Bool
				r.sendTimer("T", "m", "TIMER_DELAY_SEC", "36000")
				drainInto(t, func(batch []byte) *remoting.Command {
					if after, reply := heard.Load(), target.ask(remoting.TransferMessages, nil, batch); after {
						confirmed.Store(true)
						return reply
					}
					return refusal
				}, r.lab, r.pair.slave)
				await.Until(t, "the first attempt", func() bool { return target.pending() != "" })
				r.call(remoting.DrainBroker, nil, []byte(`{"cancel":true}`)) // the events send messages
				r.undergo(event)
				heard.Store(true)
				await.Until(t, "another attempt", confirmed.Load)
				r.same(r.pending(), "")
				target.advance(10*time.Hour - time.Millisecond)
				target.want("T")
				target.advance(time.Millisecond)
				target.want("T", "m")
			})
		})
	}
}

// The broker is not started, so no loop takes the messages in.
func TestCounts_IncludeWhatIsAcknowledgedButNotEnqueued(t *testing.T) {
	t.Parallel()
	for name, count := range map[string]func(*lab) int64{
		"by topic": func(l *lab) int64 { return l.broker.Delayed()["T"] },
		"drain status": func(l *lab) int64 {
			var s remoting.DrainStatus
			l.broker.CountHeld(&s)
			return s.Pending
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			l.wireClock = clock.NewVirtual(startMs) // no wait times out
			l.assemble(startMs)
			defer l.close()
			l.setQueues("T", 1, 1)
			l.send("T", 0, "level", 18)
			l.sendTimer("T", "timer", "TIMER_DELAY_SEC", "3600")
			l.sendTimer("T", "named", "TIMER_DELAY_SEC", "3600", "WMQ_TIMER_KEY", "k")
			assert.Equal(t, count(l), 3, "messages are counted")
		})
	}
}

func TestTransfer_CountsWhatIsInTransitAfterTheDrainIsCalledOff(t *testing.T) {
	l := openedLab(t)
	l.setQueues("T", 1, 1)
	l.sendTimer("T", "m", "TIMER_DELAY_SEC", "36000")
	var refused atomic.Bool
	drainInto(t, func([]byte) *remoting.Command { refused.Store(true); return refusal }, l)
	await.Until(t, "the first attempt", refused.Load)
	l.call(remoting.DrainBroker, nil, []byte(`{"cancel":true}`))
	l.kill()
	status := l.ask(remoting.GetDrainStatus, nil, []byte("{}")).Body
	assert.True(t, bytes.Contains(status, []byte(`"inTransit":1,`)), "the status: %s", status)
	for filter, want := range map[control.PendingFilter][]control.PendingCount{
		{}: {{Topic: "T", Messages: 1}}, {Topic: "other"}: nil, {ToMs: startMs + 1}: nil,
	} {
		assert.EqualSlices(t, require.Value(control.CountPending(t.Context(), l.broker, filter, 0))(t), want, "the count of %+v", filter)
	}
	jobs := l.broker.Jobs()
	j, err := jobs.Submit(t.Context(), bulk.Change{Action: bulk.Cancel, All: true}, "")
	require.NoError(t, err)
	await.Until(t, "the end of the job", func() bool {
		j, err = jobs.Job(j.ID)
		return err != nil || j.State == bulk.Done
	})
	assert.Equal(t, j.Moved, 1, "the job: %+v, %v", j, err)
	assert.NotEqual(t, j.Error, "", "the job")
}

// The wall clocks agree, and each broker's message clock is behind by another step.
func TestTransfer_KeepsDueTimesAfterStepsOfTheWallClocks(t *testing.T) {
	source, target := parallelLab(t), newLab(t)
	source.steppedMs, target.steppedMs = 20_000, 7_000
	for _, l := range []*lab{source, target} {
		l.open(startMs - l.steppedMs)
		rig.Cleanup(t, l.close)
		l.setQueues("T", 1, 1)
	}
	source.sendTimer("T", "m", "TIMER_DELAY_SEC", "60")
	source.sendTimer("T", "m", "TIMER_DELIVER_MS", strconv.FormatInt(startMs+60_000, 10))
	var batch atomic.Pointer[[]byte]
	drainInto(t, func(b []byte) *remoting.Command { batch.Store(&b); return refusal }, source)
	await.Until(t, "a batch of both", func() bool { return batch.Load() != nil && strings.Count(string(*batch.Load()), "\x01to:") == 2 })
	target.call(remoting.TransferMessages, nil, *batch.Load())
	target.clock.Set(target.clock.NowMillis() + 59_999)
	target.settle()
	target.want("T")
	target.clock.Set(target.clock.NowMillis() + 1)
	target.settle()
	target.want("T", "m", "m")
}
