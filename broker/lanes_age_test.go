package broker_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestLanes_KeepExpiredMessagesLikeTheirBase(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		base, lane     string // their expired.to.dlq
		ofBase, ofLane []string
	}{
		"inherited":     {base: "true", ofBase: []string{"left"}, ofLane: []string{"passed"}},
		"declined":      {base: "true", lane: "false", ofBase: []string{"left"}},
		"only the lane": {base: "false", lane: "true", ofLane: []string{"passed"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := grayLab(t)
			l.mustEditGroup("B", "+expired.to.dlq="+c.base)
			if c.lane != "" {
				l.mustEditGroup("B_gray", "+expired.to.dlq="+c.lane)
			}
			l.setAttributes("+message.ttl=1m")
			l.gray("passed")
			l.advance(time.Minute)
			l.same(l.consumeAll("B_gray", "T", "*"), "")
			l.gray("left")
			l.advance(time.Minute)
			l.setLane("B", "gray", lane.Closed)
			l.wantLane(lane.Closed, 0, 0)
			l.same(l.consumeAll("B", "T", "*"), "")
			l.want("%DLQ%B", c.ofBase...)
			l.want("%DLQ%B_gray", c.ofLane...)
		})
	}
}

// handOverTwoAges hands over "old", which is two minutes old, and "young", which is one.
func (l *lab) handOverTwoAges() {
	l.t.Helper()
	l.setLane("B", "gray", lane.Open)
	for _, body := range []string{"old", "young"} {
		l.gray(body)
		l.advance(time.Minute)
	}
	l.setLane("B", "gray", lane.Closed)
	l.wantLane(lane.Closed, 0, 0)
}

func (l *lab) wantPurged(beforeMs, want int64) {
	l.t.Helper()
	for _, dryRun := range []bool{true, false} {
		require.Equal(l.t, rig.Made(l.broker.Purge("T", beforeMs, dryRun)), want, "dry run: %v", dryRun)
	}
}

// wantKeptFor compares the sorted bodies that a group gets from the first offset that T still has.
func (l *lab) wantKeptFor(group, want string) {
	l.t.Helper()
	reply := l.pullFrom(group, "T", l.broker.Store().Queue([]byte("T"), 0).Min())
	l.same(fmt.Sprint(bodiesIn(l, reply)), "["+want+"]")
}

func TestLanes_AHandOverKeepsTheAge(t *testing.T) {
	t.Parallel()
	for name, dropOld := range map[string]func(*lab){
		"message.ttl":  func(l *lab) { l.setAttributes("+message.ttl=90s") },
		"reserve.time": func(l *lab) { l.setAttributes("+reserve.time=90s") },
		"purge":        func(l *lab) { l.wantPurged(l.broker.NowMillis()-90_000, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			p := newReserveTrial(t, false).pair
			l := p.master
			l.mustEditGroup("B")
			l.commit("B", "T", 0)
			l.handOverTwoAges()
			dropOld(l)
			l.wantKeptFor("B", "young")
			p.sync()
			p.slave.clock.Set(l.clock.NowMillis())
			p.slave.wantKeptFor("B", "young")
			l = p.failover()
			l.same(l.popAll("B", "T", false), "young")
		})
	}
}

func TestLanes_APurgedMessageStaysAwayAfterTheLaneIsGone(t *testing.T) {
	l := laneLab(t)
	l.handOverTwoAges()
	l.wantPurged(l.broker.NowMillis(), 2)
	l.mustEditGroup("B_gray", "-lane.of", "-lane.name", "-lane.state")
	l.settle()
	l.restart() // a start drops the spans that are no longer needed
	l.settle()
	l.wantKeptFor("B", "")
}

func TestLanes_APurgeCountsAHandedOverMessageOnce(t *testing.T) {
	l := laneLab(t)
	l.handOverTwoAges()
	l.sendTo("T", 0, "plain")
	l.wantPurged(math.MaxInt64, 3)
}

func TestLanes_AHandedOverRetryOutlivesItsOriginal(t *testing.T) {
	l := grayLab(t)
	l.gray("m")
	list, next := l.pullAt("B_gray", "T", 0, 0, 1, "*")
	l.sendBack("B_gray", list[0].CommitLogOffset)
	l.commit("B_gray", "T", next)
	l.advance(time.Minute)
	l.purge("T")
	l.setLane("B", "gray", lane.Closed)
	l.wantLane(lane.Closed, 0, 0)
	l.wantKeptFor("B", "m")
}
