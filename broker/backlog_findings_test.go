package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestBacklog_NamesTheBottleneck(t *testing.T) {
	t.Parallel()
	const push, pull = client.ConsumePassively, client.ConsumeActively
	for name, c := range map[string]struct {
		consumeType             string
		members                 int
		sent, pulled, committed int64 // in each of two queues, each minute
		want                    string
	}{
		"slow listeners":         {push, 1, 32, 32, 2, "raise consumeThreadMin"},
		"full buffers":           {push, 1, 400, 256, 2, "raise consumeThreadMin"},
		"slow pulls":             {push, 1, 64, 32, 31, "lower pullInterval"},
		"a slow pull consumer":   {pull, 1, 32, 32, 2, "add members, or make them faster"},
		"no commits":             {pull, 1, 32, 32, 0, "receives messages from T but does not commit"},
		"stopped at one batch":   {pull, 1, 32, 0, 0, "may be delivered again): wheelmq groups skip"},
		"one idle member":        {push, 3, 32, 32, 2, "--queues 3"},
		"a member in each queue": {push, 2, 32, 32, 2, "run 4 members"},
	} {
		t.Run(name, func(t *testing.T) {
			l := openHistoryLab(t)
			l.setQueues("T", 2, 2)
			l.finishQuickJob("G")
			var members []*member
			for range c.members {
				members = append(members, l.join("G", c.consumeType, client.Clustering, "*", "T"))
			}
			for minute := int64(1); minute <= 4; minute++ {
				for id := range int32(2) {
					for range c.sent {
						l.sendTo("T", id, "x")
					}
					for at := int64(0); at < max(1, c.pulled); at += 32 {
						members[int(id)%c.members].poll(id, (minute-1)*c.pulled+at)
					}
					l.commitIn("G", "T", id, minute*c.committed)
				}
				l.passMinutes(1)
			}
			l.wantFirstFinding(c.want)
			all := finding.Arrange(l.broker.Findings())
			assert.Len(t, all, 1)
			assert.Equal(t, strings.Contains(fmt.Sprint(all), "groups skip"), c.pulled == 0)
		})
	}
}

func TestBacklog_WaitsForATrendAfterAReset(t *testing.T) {
	t.Parallel()
	l := openHistoryLab(t)
	l.setQueues("T", 1, 1)
	l.finishQuickJob("G")
	l.join("G", client.ConsumePassively, client.Clustering, "*", "T")
	for range 100 {
		l.sendTo("T", 0, "x")
	}
	l.commitIn("G", "T", 0, 100)
	l.passMinutes(5)
	l.commitIn("G", "T", 0, 0)
	l.wantFirstFinding("")
	for minute := range int64(3) {
		for range 10 {
			l.sendTo("T", 0, "x")
		}
		l.commitIn("G", "T", 0, minute+1)
		l.passMinutes(1)
	}
	l.wantFirstFinding("falls-behind")
}

func TestClientFindings_AProducerForEachMessage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		id, group string
		gapMs     int64
		want      string
	}{
		"one process":      {"10.0.0.1@77#%d", "P", 2000, "producer-churn"},
		"one host":         {"10.0.0.1@%d#1", "P", 2000, "producer-churn"},
		"a rolling deploy": {"10.0.0.%d@1#1", "P", 2000, ""},
		"a pool closes":    {"10.0.0.1@77#%d", "P", 1, ""},
		"a periodic job":   {"10.0.0.1@%d#1", "P", 60_000, ""},
		"consumers":        {"10.0.0.1@77#%d", "CLIENT_INNER_PRODUCER", 2000, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := openHistoryLab(t)
			m := l.passively("other")
			for i := range 40 {
				l.turnWireClock(c.gapMs)
				m.do(remoting.UnregisterClient, headers.Fields("clientID", fmt.Sprintf(c.id, i), "producerGroup", c.group), nil)
			}
			l.wantFirstFinding(c.want)
			l.turnWireClock(60_000)
			l.wantFirstFinding("")
		})
	}
}

// lockQueue requests a queue of T for the group G.
func (m *member) lockQueue(queueID int32) {
	m.do(remoting.LockBatchMQ, nil, fmt.Appendf(nil,
		`{"consumerGroup":"G","clientId":%q,"mqSet":[{"topic":"T","brokerName":"broker-a","queueId":%d}]}`, m.clientID, queueID))
}

func TestBacklog_WhileQueueLocksMove(t *testing.T) {
	t.Parallel()
	const never = 1000
	for name, c := range map[string]struct {
		// Each is a round of ten seconds. The second member locks and pulls queue 1, and the first one competes for it.
		locks, pulls, competes, ends int64
		want                         string
	}{
		"a new owner has not pulled yet":    {6, never, never, 9, ""},
		"a new owner has not committed yet": {6, 8, never, 9, ""},
		"a member waits for the lock":       {0, 0, 6, 9, ""},
		"a settled owner is slow":           {0, 0, never, 9, "slow-member"},
		"a new owner stays slow":            {6, 8, never, 14, "slow-member"},
		"the group never settles":           {0, 0, 1, 20, "queue locks are moving"},
	} {
		t.Run(name, func(t *testing.T) {
			l := openHistoryLab(t)
			l.mustConfigure("channelExpiredTimeout=3600000") // these members send only one heartbeat
			l.setQueues("T", 2, 2)
			first, second := l.passively("G", "T"), l.passively("G", "T")
			for round := range c.ends {
				for i := range int32(10) {
					l.sendTo("T", i%2, "x")
				}
				first.lockAndPoll(0)
				l.commitIn("G", "T", 0, 5*(round+1))
				if round >= c.locks {
					second.lockQueue(1)
				}
				if round >= c.pulls {
					second.poll(1, 0)
					l.commitIn("G", "T", 1, round-c.pulls)
				}
				if round >= c.competes {
					first.lockQueue(1)
				}
				l.passSample()
			}
			l.wantFirstFinding(c.want)
		})
	}
}

func TestBacklog_OfAGroupThatOnlyRebalances(t *testing.T) {
	l := parallelHistoryLab(t)
	l.mustConfigure("channelExpiredTimeout=3600000")
	l.setQueues("T", 1, 1)
	l.leaveUnread("innocent")
	members := []*member{l.passively("G", "T"), l.passively("G", "T")}
	for round := range 6 {
		l.turnWireClock(61_000) // the previous lock expires
		members[round%2].lockQueue(0)
		l.passMinutes(1)
	}
	l.wantFirstFinding("stands-still")
	assert.False(t, strings.Contains(fmt.Sprint(l.broker.Findings()), "groups skip"))
}

// passSample advances both clocks by ten seconds, and takes a sample.
func (l *lab) passSample() {
	l.advance(10 * time.Second)
	l.turnWireClock(10_000)
	l.broker.SampleElapsed()
}

func TestBacklog_OfABroadcastingMember(t *testing.T) {
	t.Parallel()
	const push, pull = client.ConsumePassively, client.ConsumeActively
	const backlog, sent = 200, 4
	for name, c := range map[string]struct {
		consumeType, attribute string
		from, step             int64 // of the member's offset
		reported               bool
	}{
		"keeps up":        {push, "", backlog, sent, false},
		"catches up":      {push, "", 0, 2 * sent, false},
		"is slow":         {push, "", 0, 1, true},
		"hangs":           {push, "", backlog, 0, true},
		"a pull consumer": {pull, "", 0, 1, false},
		"is rate limited": {push, "+max.receive.tps=1000", backlog, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := openHistoryLab(t)
			l.setQueues("T", 1, 1)
			l.mustEditGroup("G", strings.Fields(c.attribute)...)
			fast, m := l.join("G", push, client.Broadcasting, "*", "T"), l.join("G", c.consumeType, client.Broadcasting, "*", "T")
			for range backlog {
				l.sendTo("T", 0, "x")
			}
			for round := range int64(10) {
				if round == 0 || c.step > 0 {
					m.poll(0, c.from+round*c.step)
				}
				fast.poll(0, backlog+round*sent)
				for range sent {
					l.sendTo("T", 0, "x")
				}
				l.passSample()
			}
			if c.reported {
				l.wantFirstFinding(m.clientID + `"; make its listener faster`)
				m.poll(0, backlog+10*sent)
			}
			l.wantFirstFinding("")
		})
	}
}

func TestBacklog_OfABroadcastingMemberThatIsSentAway(t *testing.T) {
	t.Parallel()
	for name, sendAway := range map[string]func(*lab){
		"to a slave": func(l *lab) { l.mustConfigure("slaveReadEnable=true") },
		"by a ban": func(l *lab) {
			l.must(remoting.UpdateAndGetGroupForbidden, &remoting.UpdateAndGetGroupForbiddenRequest{Group: "G", Topic: "T", Readable: "false"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := openHistoryLab(t)
			l.setQueues("T", 1, 1)
			l.sendTo("T", 0, "x")
			l.join("G", client.ConsumePassively, client.Broadcasting, "*", "T").poll(0, 0)
			sendAway(l)
			for range 10 {
				l.sendTo("T", 0, "x")
				l.passSample()
			}
			assert.False(t, strings.Contains(fmt.Sprint(l.broker.Findings()), "make its listener faster"), "the listener is blamed")
		})
	}
}

func TestClientFindings_AGRPCProducerForEachMessage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		id        string
		proxied   bool
		producers int
		want      string
	}{
		"one process":               {"shop@77@%d@x", true, 20, "producer-churn"},
		"each producer counts once": {"shop@77@%d@x", true, 19, ""},
		"a rolling deploy":          {"shop%d@1@0@x", true, 20, ""},
		"remoting disconnects":      {"shop@77#%d", false, 20, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := openHistoryLab(t)
			for i := range c.producers {
				l.turnWireClock(5000)
				p, ext := l.connect("T", 1), new(remoting.ExtWriter)
				if c.proxied {
					ext.Bool(remoting.FieldProxied, true)
				}
				p.do(remoting.HeartBeat, ext, fmt.Appendf(nil, `{"clientID":"`+c.id+`","producerDataSet":[{"groupName":"T"},{"groupName":"U"}]}`, i))
				p.leave()
			}
			l.wantFirstFinding(c.want)
		})
	}
}
