package explain

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/message"
)

func storedAt(ms int64, topic string, properties ...string) admin.Message {
	m := record(topic, 0, properties...)
	m.BornMs, m.StoreMs = 995, ms
	return m
}

func stages(steps []Step) string {
	return lists.Text(steps, func(s Step) string { return fmt.Sprintf(" %s=%d", s.Stage, s.Ms) })
}

func TestTiming(t *testing.T) {
	t.Parallel()
	timer := func(ms int64, due string) admin.Message {
		return storedAt(ms, message.TopicTimer, message.PropertyDueMs, due)
	}
	const bootMs = 8000
	for want, records := range map[string][]admin.Message{
		"0 late: send=5":                       {storedAt(1000, "T"), storedAt(2000, "T")},
		"0 late: send=-5":                      {storedAt(990, "T")},
		"3 late: send=5":                       {storedAt(1000, "T", message.PropertyTimerDeliverMs, "997")},
		"0 late: unknown=2005":                 {storedAt(3000, "T", message.PropertySource, "1:0:0")},
		"7 late: send=5 delay=1000 delivery=7": {storedAt(1000, message.TopicSchedule), storedAt(2007, "T")},
		"-100 late: send=5 delay=900":          {timer(1000, "2000"), storedAt(1900, "T")},
		"1 late: send=5 delay=3000 delivery=1": {timer(1000, "2000"), timer(1500, "w4000"), storedAt(4001, "T")},
		"0 late: send=5 transaction=600":       {storedAt(1000, message.TopicTransHalf), storedAt(1600, "T")},

		"6020 late: send=5 delay=1000 restart=6000 delivery=20": {timer(1000, "2000"), storedAt(8020, "T")},
		"3000 late: send=5 delay=1000 delivery=2 parked=2998": {
			timer(1000, "2000"), storedAt(2002, message.TopicParked), storedAt(5000, "T"),
		},
		"900 late: send=5 delay=1000 backlog=800 delivery=100": {
			timer(1000, "2000"), storedAt(2900, "T", message.PropertyTimerEnqueueMs, "2800"),
		},
	} {
		timing := timingOf(historyOf(records).path, schedule.Levels{1000}, bootMs)
		assert.Equal(t, fmt.Sprintf("%d late:%s", timing.LateMs, stages(timing.Steps)), want)
	}
}

func TestGroupSteps(t *testing.T) {
	t.Parallel()
	h := historyOf([]admin.Message{storedAt(1000, "T"), storedAt(3000, message.PrefixRetry+"failed")})
	x := explainer{now: 9000, h: h, e: Explanation{Timing: timingOf(h.path, nil, 0)}}
	for want, g := range map[string]Group{
		"":                                  {State: Consumed},
		" queue=8000":                       {State: Stored},
		" queue=500 consume=7500":           {State: InFlight, receivedMs: 1500},
		" retries=4000":                     {Group: "failed", State: Dead, AtMs: 5000},
		" retries=2000 queue=10 consume=30": {Group: "failed", State: Consumed, receivedMs: 3010, AtMs: 3040},
	} {
		assert.Equal(t, stages(x.groupSteps(&g, h.replay(g.Group))), want, g)
	}
}

func TestGroupSteps_AResentCopyHasWaitedOnlySinceItsResend(t *testing.T) {
	t.Parallel()
	h := historyOf([]admin.Message{storedAt(1000, "T"), storedAt(2000, "%DLQ%g"), storedAt(7000, "T", message.PropertyJob, "1:0")})
	x := explainer{now: 9000, h: h, e: Explanation{Timing: timingOf(h.path, nil, 0)}}
	assert.Equal(t, stages(x.groupSteps(&Group{State: Stored}, h.replay("g"))), " resend=6000 queue=2000")
}
