package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// popForAYear returns the bodies of an ordered or unordered pop of T, and their handle.
func (l *lab) popForAYear(group string, order bool) (bodies string, handle []byte) {
	l.t.Helper()
	reply := l.request(remoting.PopMessage, &remoting.PopMessageRequest{
		ConsumerGroup: []byte(group), Topic: []byte("T"), MaxMsgNums: 32, InvisibleTime: (365 * day).Milliseconds(), Order: order,
	})
	return strings.Join(bodiesIn(l, reply), " "),
		fmt.Appendf(nil, "0 %s 1 %s 0 broker-a 0 0", fieldIn(reply, "popTime"), fieldIn(reply, "reviveQid"))
}

func (l *lab) ackInT(group string, offset int64, handle []byte) {
	l.t.Helper()
	l.must(remoting.AckMessage, &remoting.AckMessageRequest{ConsumerGroup: []byte(group), Topic: []byte("T"), Offset: offset, ExtraInfo: handle})
}

func TestReserve_AHeldMessageThatIsGoneBlocksNothing(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(*trial){
		"purge": func(r *trial) { r.purge("T") },
		"time":  func(r *trial) { r.editTopic("T", "+reserve.time=1s"); r.advance(time.Second) },
		"log":   func(r *trial) { r.passLog(day); r.advance(time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newReserveTrial(t, false)
			r.send("T", 0, "a", 0)
			r.send("T", 0, "b", 0)
			groups, handles := map[string]bool{"fifo": true, "plain": false}, make(map[string][]byte)
			for group, order := range groups {
				_, handles[group] = r.popForAYear(group, order)
			}
			remove(r)
			r.send("T", 0, "new", 0)
			for group, order := range groups {
				r.must(remoting.ChangeMessageInvisibleTime, &remoting.ChangeInvisibleTimeRequest{
					ConsumerGroup: []byte(group), Topic: []byte("T"), Offset: 1, ExtraInfo: handles[group], InvisibleTime: 60_000,
				})
				await.Until(t, "only the new message is lag", func() bool { return r.broker.Lag(group, "T") == 1 })
				await.Until(t, "the queue goes on", func() bool {
					bodies, _ := r.popForAYear(group, order)
					return bodies == "new"
				})
				r.ackInT(group, 0, handles[group])
				r.wantLagInT(group, 1)
			}
		})
	}
}

func TestReserve_AJumpOfTheClockPassesTheExpiryBeforeTheRetry(t *testing.T) {
	t.Parallel()
	r := newReserveTrial(t, false)
	r.editTopic("T", "+reserve.time=1s")
	for range 200 { // the wrong order is a race
		r.send("T", 0, "m", 0)
		r.same(r.popAll("pops", "T", false), "m")
		r.advance(time.Minute)
	}
}

func TestReserve_TheRestOfABlockKeepsItsOrder(t *testing.T) {
	t.Parallel()
	r := newReserveTrial(t, false)
	r.editTopic("T", "+reserve.time=1m")
	r.send("T", 0, "a", 0)
	r.advance(30 * time.Second)
	r.send("T", 0, "b", 0)
	_, handle := r.popForAYear("fifo", true)
	r.advance(30 * time.Second)
	r.send("T", 0, "c", 0)
	r.same(r.popAll("fifo", "T", true), "")
	r.ackInT("fifo", 1, handle)
	await.Until(t, "the queue goes on", func() bool { return r.popAll("fifo", "T", true) == "c" })
}

func TestPurge_FreesALiteTopicWhoseBatchIsOut(t *testing.T) {
	t.Parallel()
	l, c := subscribedLab(t, "a")
	l.sendLite("a.1", "a.2")
	held := c.wantPop("a.1 a.2")
	l.purge("T")
	l.sendLite("a.3")
	await.Until(t, "the lite topic goes on", func() bool { return c.popLite(32).String() == "a.3" })
	c.hide(held[0], time.Minute, false)
	c.ack(held...)
	l.wantLiteLag("G", 1)
}

func TestReserve_LogsWhatAShorterTimeDeletesFirst(t *testing.T) {
	t.Parallel()
	r := newReserveTrial(t, false)
	said := test.NewLocal(r.log.(*logrus.Logger))
	want := func(counts string) {
		t.Helper()
		var got []string
		for _, line := range said.AllEntries() {
			if strings.Contains(line.Message, "reserve.time has deleted") {
				got = append(got, fmt.Sprintf("%v:%v", line.Data["topic"], line.Data["messages"]))
			}
		}
		r.same(strings.Join(got, " "), counts)
	}
	r.editTopic("T", "+reserve.time=90d")
	r.send("T", 0, "a", 0)
	r.send("T", 1, "b", 0)
	r.passLog(day)
	r.editTopic("T", "-reserve.time")
	want("T:2")

	r.send("T", 0, "purged", 0)
	r.editTopic("T", "+reserve.time=1m")
	r.purge("T")
	for range 2 {
		r.send("T", 0, "c", 0)
		r.advance(time.Minute)
		want("T:2 T:1")
	}
}

func TestPurge_MovesAConsumerOfASlaveOn(t *testing.T) {
	t.Parallel()
	r := newReserveTrial(t, false)
	r.send("T", 0, "purged", 0)
	r.send("U", 0, "deleted", 0)
	r.editTopic("U", "+reserve.time=50m")
	r.purge("T")
	r.pair.sync()
	slave := r.pair.slave
	answer := func(topic string) string {
		reply := slave.pullFrom("G", topic, 0)
		return fmt.Sprint(reply.Code, " ", fieldIn(reply, "nextBeginOffset"))
	}
	await.Until(t, "the slave hides the message", func() bool { return slave.stored("T") == 0 })
	r.same(answer("T"), "21 1")
	slave.restart()
	r.same(answer("T"), "21 1")

	// The master still has what only the slave deletes.
	for r.broker.Store().LogEnd() <= r.config.MappedFileSizeCommitLog {
		r.send("firehose", 0, strings.Repeat("y", int(r.config.MaxMessageSize)), 0)
	}
	r.pair.sync()
	slave.clock.Set(r.clock.NowMillis() + day.Milliseconds())
	await.Until(t, "the slave's retention", func() bool {
		require.NoError(r.pair.t, slave.broker.Save())
		slave.broker.Store().DeleteExpired()
		return slave.stored("U") == 0
	})
	r.same(answer("U"), "20 0")
}
