package broker_test

import (
	"bytes"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// blockedSays returns the texts of the findings about blocked queues.
func (l *lab) blockedSays() (text string) {
	for _, f := range l.broker.Findings() {
		if f.Kind == finding.QueueBlocked {
			text += f.Evidence + "; " + f.Cure
		}
	}
	return text
}

// finishQuickJob lets an offline group consume a message of another topic, so that its listener is known to be quick.
func (l *lab) finishQuickJob(group string) {
	l.sendTo("warm-up", 0, "x")
	l.pullFrom(group, "warm-up", 0)
	l.commit(group, "warm-up", 1)
	l.broker.SampleHistory(1000)
}

func (l *lab) skip(at int64) error {
	return rig.Err(l.broker.Skip(pop.Key{Group: "G", Topic: "T"}, at, "ann"))
}

func TestBlocked_OnlyWhileAMemberHoldsTheNextMessage(t *testing.T) {
	t.Parallel()
	pulls := func(_ *lab, m *member) { m.pull("T", 0, 0, 0) }
	after := func(attribute string) func(*lab, *member) {
		return func(l *lab, m *member) {
			pulls(l, m)
			l.mustEditGroup("G", attribute)
		}
	}
	for name, c := range map[string]struct {
		model, tags string
		prepare     func(*lab, *member)
		at          int64 // -1: not blocked
	}{
		"pulled":          {client.Clustering, "*", pulls, 0},
		"behind a filter": {client.Clustering, "b", pulls, 1},
		"popped in order": {client.Clustering, "*", func(l *lab, _ *member) { l.popForAYear("G", true) }, 0},
		"locked": {client.Clustering, "*", func(_ *lab, m *member) {
			m.do(remoting.LockBatchMQ, nil, []byte(`{"consumerGroup":"G","clientId":"`+m.clientID+`","mqSet":[{"topic":"T","brokerName":"broker-a"}]}`))
		}, 0},
		"held, paced":  {client.Clustering, "*", after("+max.receive.tps=1"), 0},
		"all filtered": {client.Clustering, "c", pulls, -1},
		"not pulled":   {client.Clustering, "*", func(*lab, *member) {}, -1},
		"popped":       {client.Clustering, "*", func(l *lab, _ *member) { l.popForAYear("G", false) }, -1},
		"abandoned":    {client.Clustering, "*", func(l *lab, _ *member) { l.receive("G", 1, true) }, -1},
		"paused":       {client.Clustering, "*", after("+paused=true"), -1},
		"paced":        {client.Clustering, "*", func(l *lab, _ *member) { l.mustEditGroup("G", "+max.receive.tps=1") }, -1},
		"broadcasts":   {client.Broadcasting, "*", pulls, -1},
	} {
		t.Run(name, func(t *testing.T) {
			l := newHistoryLab(t)
			l.config.HistoryMaxSeries = 0
			l.open(historyStartMs)
			rig.Cleanup(t, l.close)
			l.finishQuickJob("G")
			l.sendTo("T", 0, "a", message.PropertyTags, "a")
			l.sendTo("T", 0, "b", message.PropertyTags, "b")
			m := l.join("G", client.ConsumePassively, c.model, c.tags, "T")
			l.commit("G", "T", 0)
			c.prepare(l, m)
			l.passMinutes(2)
			assert.Equal(t, l.blockedSays(), "", "after one observed minute")
			l.passMinutes(1)
			if c.at >= 0 {
				assert.Contains(t, l.blockedSays(), "wheelmq groups skip G T 0 "+"01"[c.at:c.at+1]+" --broker broker-a")
				require.NoError(t, l.skip(c.at))
				l.want("%DLQ%G", "ab"[c.at:c.at+1])
			}
			assert.Equal(t, l.blockedSays(), "")
			if c.at == 0 && name != "held, paced" { // the limit may keep the next message from the member
				l.passMinutes(3)
				assert.Contains(t, l.blockedSays(), "is still processing a skipped message; restart")
			}
		})
	}
}

func TestBlocked_AfterASkipAdvisesARestartFirst(t *testing.T) {
	t.Parallel()
	const doubt = "may still be processing a skipped message; restart that consumer; only if the queue stays blocked, run wheelmq groups skip G T 0 1 "
	pops := func(l *lab, _ *member) { l.popForAYear("G", true) }
	pulls := func(l *lab, m *member) {
		l.pullFrom("G", "T", 1) // takes a redirect
		m.pull("T", 0, 1, 0)
	}
	for name, c := range map[string]struct {
		consumeType   string
		before, after func(*lab, *member)
		want          string
	}{
		"the same pop":  {client.ConsumePassively, pops, pops, "is still processing a skipped message; restart that consumer"},
		"the next pop":  {client.ConsumePassively, func(l *lab, _ *member) { l.receive("G", 1, true) }, pops, doubt},
		"pull consumer": {client.ConsumeActively, pulls, pulls, doubt},
		"push consumer": {client.ConsumePassively, pulls, pulls, "has not finished message"}, // it has dropped the queue
	} {
		for _, failover := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", failover), func(t *testing.T) {
				l, slave := newHistoryLab(t), newHistoryLab(t)
				l.grouped, slave.grouped = true, true
				p := pairOf(t, l, slave)
				l.sendAll("T", "a", "b")
				m := l.join("G", c.consumeType, client.Clustering, "*", "T")
				l.commit("G", "T", 0)
				c.before(l, m)
				p.sync()
				require.NoError(t, l.skip(0))
				m.leave()
				if failover {
					p.ship()
					l = p.failover()
				} else {
					l.kill()
				}
				m = l.join("G", c.consumeType, client.Clustering, "*", "T")
				c.after(l, m)
				l.passMinutes(4)
				assert.Contains(t, l.blockedSays(), c.want)
			})
		}
	}
}

func TestBlocked_DoubtsUntilAnAcknowledgementFollowsASkip(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		between func(*lab)
		want    string
	}{
		"a pop passes an expired message": {func(l *lab) { l.sendAll("T", "c") }, "may still be processing"},
		"an empty pop passes it":          {func(l *lab) { l.wantReceived("G", true); l.sendAll("T", "c") }, "may still be processing"},
		"a purge takes it":                {func(l *lab) { l.purge("T"); l.sendAll("T", "c") }, "may still be processing"},
		"the consumer has moved on": {func(l *lab) {
			l.sendAll("T", "c", "d")
			l.acknowledge(l.receive("G", 1, true)...)
		}, "has not finished"},
	} {
		l := openHistoryLab(t)
		l.sendAll("T", "a")
		l.wantReceived("G", true, "a")
		require.NoError(t, l.skip(0))
		l.sendTo("T", 0, "b", "WMQ_TTL", "1s")
		l.advance(time.Minute)
		c.between(l)
		l.popForAYear("G", true)
		l.passMinutes(4)
		assert.Contains(t, l.blockedSays(), c.want, name)
	}
}

// An httpConn is what the proxy of the same process makes of an HTTP request.
type httpConn struct{ *member }

func (httpConn) GRPCClientID() string { return "" }

func TestBlocked_NamesAnHTTPConsumer(t *testing.T) {
	l := parallelHistoryLab(t)
	l.finishQuickJob("G")
	l.sendAll("T", "a")
	m := l.passively("other", "T")
	answer := make(chan *remoting.Command, 1)
	m.waiting[0] = answer
	l.serve(httpConn{m}, m.language, remoting.PopMessage, 0, headers.Of(&remoting.PopMessageRequest{
		ConsumerGroup: []byte("G"), Topic: []byte("T"), MaxMsgNums: 1, InvisibleTime: day.Milliseconds(), Order: true,
	}), nil)
	<-answer
	l.passMinutes(4)
	assert.Contains(t, l.blockedSays(), "an HTTP consumer has not finished")
}

func TestBlocked_NotByAMessageThatExpiredUndelivered(t *testing.T) {
	l := parallelHistoryLab(t)
	l.finishQuickJob("G")
	l.sendTo("T", 0, "a", "WMQ_TTL", "1s")
	l.sendTo("T", 0, "b", "WMQ_TTL", "90s")
	l.sendTo("T", 0, "c")
	m := l.passively("G", "T")
	l.commit("G", "T", 0)
	l.passMinutes(1)
	m.pull("T", 0, 0, 0)
	l.passMinutes(3)
	assert.Contains(t, l.blockedSays(), "wheelmq groups skip G T 0 1 ")
	require.NoError(t, l.skip(1))
	l.want("%DLQ%G", "b")
}

func TestSkip_PassesOnePoppedMessageForGood(t *testing.T) {
	t.Parallel()
	for _, order := range []bool{true, false} {
		l := openHistoryLab(t)
		l.sendAll("T", "a", "b")
		l.wantReceived("G", order, "a", "b")
		require.NoError(t, l.skip(0))
		l.kill()
		assert.ErrorIs(t, l.skip(0), broker.ErrPassed)
		l.want("%DLQ%G", "a")
		l.advance(2 * time.Minute)
		l.wantReceived("G", order, "b")
	}
}

func TestSkip_FollowsThePopRetriesOfAMessage(t *testing.T) {
	l := parallelHistoryLab(t)
	l.sendAll("T", "a", "b", "c")
	for range 2 {
		l.wantReceived("G", false, "a", "b", "c")
		l.advance(time.Minute)
	}
	assert.Contains(t, fmt.Sprint(l.skip(1)), "its retry is at offset 4 in queue 0 of %RETRY%G_T")
	require.NoError(t, l.skip(0)) // waits
	l.wantReceived("G", false, "b", "c")
	require.NoError(t, l.skip(2)) // is in flight
	assert.ErrorIs(t, l.skip(2), broker.ErrPassed)
	l.want("%DLQ%G", "a", "c")
	l.advance(time.Minute)
	l.wantReceived("G", false, "b")
}

func TestSkip_DoubtsAPassedMessageBesideADamagedRetry(t *testing.T) {
	l := parallelHistoryLab(t)
	l.sendAll("T", "damaged")
	l.wantReceived("G", false, "damaged")
	l.advance(time.Minute)
	l.wantReceived("G", false, "damaged")
	log := require.Value(l.disk.Open("commitlog/00000000000000000000", 0))(t).Bytes()
	log[bytes.LastIndex(log, []byte("damaged"))] ^= 1
	assert.Contains(t, fmt.Sprint(l.skip(0)), "its retry may be among 1 that the broker cannot read")
}

func TestSkip_InALightQueueOfAnOfflineGroup(t *testing.T) {
	l := parallelHistoryLab(t)
	k := pop.Key{Group: "G", Topic: "%LMQ%q"}
	l.publish("a", k.Topic)
	l.publish("b", k.Topic)
	l.mustEditGroup("G")
	assert.ErrorIs(t, rig.Err(l.broker.Skip(k, 0, "ann")), broker.ErrNotRead)
	l.commit("G", k.Topic, 0)
	require.NoError(t, rig.Err(l.broker.Skip(k, 0, "ann")))
	l.want("%DLQ%G", "a")
	assert.ErrorIs(t, rig.Err(l.broker.Skip(k, 0, "ann")), broker.ErrPassed)
}

func TestSkip_OutlivesStaleCommitsAKillAndAFailover(t *testing.T) {
	t.Parallel()
	l, slave := newHistoryLab(t), newHistoryLab(t)
	p := pairOf(t, l, slave)
	l.sendAll("T", "a", "b", "c")
	l.mustEditGroup("G")
	assert.ErrorIs(t, l.skip(0), broker.ErrNotRead)
	l.commit("G", "T", 0)
	p.sync()
	assert.Error(t, slave.skip(0), "on a slave")
	assert.Error(t, l.skip(1), "past another message")
	assert.Error(t, l.skip(3), "past the end")
	require.NoError(t, l.skip(0))
	for _, event := range []func(){func() {}, l.kill, func() { p.sync(); l = p.failover() }} {
		event()
		l.pullFrom("G", "T", 2)
		l.pullFrom("G", "T", 2) // disregards the redirect
		l.commit("G", "T", 0)
		assert.ErrorIs(t, l.skip(0), broker.ErrPassed)
		assert.Equal(t, l.broker.Lag("G", "T"), 2)
		l.want("%DLQ%G", "a")
	}
	l.commit("G", "T", 2)
	l.commit("G", "T", 0)
	assert.Equal(t, l.broker.Lag("G", "T"), 3, "a client that has moved on may rewind")
}

func TestSkip_OfAPoppedMessageOutlivesAFailover(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ order, popKnown bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		l, slave := newHistoryLab(t), newHistoryLab(t)
		l.grouped, slave.grouped = true, true
		p := pairOf(t, l, slave)
		l.sendAll("T", "a", "b")
		p.sync()
		l.wantReceived("G", c.order, "a", "b")
		if c.popKnown {
			p.sync()
		}
		require.NoError(t, l.skip(0))
		p.ship()
		l = p.failover()
		assert.ErrorIs(t, l.skip(0), broker.ErrPassed)
		l.want("%DLQ%G", "a")
		l.advance(2 * time.Minute)
		l.wantReceived("G", c.order, "b")
	}
}

func TestSkip_RepeatedMakesNoSecondDeadLetter(t *testing.T) {
	l := parallelHistoryLab(t)
	l.sendAll("T", "a", "a")
	l.wantReceived("G", true, "a", "a")
	require.NoError(t, l.skip(0))
	require.NoError(t, l.skip(1))
	l.commit("G", "T", 3) // ends the skip's guard against lower commits
	l.commit("G", "T", 0) // as if only the letters had survived
	require.NoError(t, l.skip(0))
	l.want("%DLQ%G", "a", "a")

	_, letter := l.lastOf("%DLQ%G")
	l.resend(letter, "")
	require.NoError(t, l.skip(1))
	l.want("%DLQ%G", "a", "a", "a") // a letter that was resent keeps nothing
}

func TestFindings_OfAnOrderedGroupThatOnlyPolls(t *testing.T) {
	l := parallelHistoryLab(t)
	config := remoting.DefaultSubscriptionGroupConfig("G")
	config.ConsumeMessageOrderly = true
	l.call(remoting.UpdateAndCreateSubscriptionGroup, new(remoting.ExtWriter), l.encode(config))
	l.sendAll("T", "a", "b")
	for range 2 { // the second pop finds the queue blocked
		l.passMinutes(2)
		before, _ := l.progressOfG()
		l.popForAYear("G", true)
		after, body := l.progressOfG()
		assert.True(t, after.Connected && !before.Connected, body)
	}
	require.NoError(t, l.skip(0))
	assert.Contains(t, fmt.Sprint(l.broker.Findings()), "wheelmq dlq resend G --all --to-topic")
	l.purge("%DLQ%G")
	for _, f := range l.broker.Findings() {
		assert.NotEqual(t, f.Kind, finding.DeadLetters)
	}
}

func TestBlocked_EverywhereLeadsToASkip(t *testing.T) {
	t.Parallel()
	for group, mark := range map[string]string{"G": "other", lane.GroupName("G", "gray"): "gray"} {
		l := openHistoryLab(t)
		l.setQueues("T", 2, 2)
		l.mustEditGroup("G")
		l.commit("G", "T", 0)
		l.setLane("G", "gray", "open")
		m := l.join(group, client.ConsumePassively, client.Clustering, "*", "T")
		for id := range int32(2) {
			l.sendTo("T", id, "a", "WMQ_LANE", mark)
			m.pull("T", id, 0, 0)
		}
		l.passMinutes(16) // its first jobs outlast consumeTimeoutMinute
		assert.Contains(t, fmt.Sprint(l.broker.Findings()), " T 0 0 --broker broker-a")
	}
}

func TestOut_CountsWhatIsConsumed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		do   func(*lab)
		want float64
	}{
		"pulled":       {func(l *lab) { l.pullFrom("G", "T", 0) }, 0},
		"committed":    {func(l *lab) { l.pullFrom("G", "T", 0); l.commit("G", "T", 2) }, 2},
		"jumped":       {func(l *lab) { l.commit("G", "T", 3) }, 0},
		"popped":       {func(l *lab) { l.receive("G", 3, false) }, 0},
		"acknowledged": {func(l *lab) { l.acknowledge(l.receive("G", 3, false)[1]) }, 1},
	} {
		l := openHistoryLab(t)
		l.leaveUnread("a", "b", "c")
		l.broker.SampleHistory(1000)
		c.do(l)
		l.broker.SampleHistory(1000)
		_, out := l.broker.Rates()
		assert.Equal(t, out[0], c.want, name)
		assert.Equal(t, math.Round(2*l.broker.GroupRate("G", "T")), c.want, name)
	}
}

// A client commits its starting offset periodically, even if its listener hangs.
func TestBlocked_OutlastsTheFirstCommit(t *testing.T) {
	t.Parallel()
	l := newHistoryLab(t)
	l.open(historyStartMs)
	rig.Cleanup(t, l.close)
	l.finishQuickJob("G")
	l.sendTo("T", 0, "a")
	l.join("G", client.ConsumePassively, client.Clustering, "*", "T").pull("T", 0, 0, 0)
	l.passMinutes(3)
	assert.Contains(t, l.blockedSays(), "is blocked")
	l.commit("G", "T", 0)
	assert.Contains(t, l.blockedSays(), "is blocked", "after the commit")
	l.passMinutes(1)
	assert.Contains(t, l.blockedSays(), "is blocked", "at the next sample")
}
