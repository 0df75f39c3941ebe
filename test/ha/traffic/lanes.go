package traffic

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/wire"
)

const lanesTopic = "invoices"

// The lane gray pulls and the lane blue pops. Both are slow and fail often, so that a close finds messages in every stage.
const (
	gray = "gray"
	blue = "blue"
)

func laneGroup(name string) string { return history.LaneBase + "_" + name }

func laneRequest(name, state string) []byte {
	return fmt.Appendf(nil, `{"groupName":%q,"consumeEnable":true,"retryQueueNums":1,"retryMaxTimes":1000,`+
		`"attributes":{"+lane.of":%q,"+lane.name":%q,"+lane.state":%q}}`, laneGroup(name), history.LaneBase, name, state)
}

// setUpLanes creates the topic and closed lanes. Their consumers must not start before.
func (t *Traffic) setUpLanes() {
	t.tb.Helper()
	c := wire.Dial(t.tb, t.brokers.AwaitInSync().Addr)
	defer c.Close()
	c.MustCreateTopic(t.tb, lanesTopic, queues)
	c.MustCreateTopic(t.tb, "%RETRY%"+laneGroup(gray), 1)
	for _, name := range []string{history.LaneBase, history.LaneBystander} {
		c.MustCreateGroup(t.tb, wire.Group{Name: name})
	}
	// The checker assumes that the lanes apply to the topic from their first opening, so the base must be known to read it.
	// Otherwise, a lane that closes before any read reaches its messages leaves the originals to the base, and makes no copies.
	c.MustCall(t.tb, wire.UpdateConsumerOffset,
		wire.Fields("consumerGroup=%s topic=%s queueId=0 commitOffset=0", history.LaneBase, lanesTopic), nil)
	for _, name := range []string{gray, blue} {
		c.MustCall(t.tb, wire.UpdateSubscriptionGroup, nil, laneRequest(name, "closed"))
	}
}

func (t *Traffic) startLaneConsumers() {
	t.setUpLanes()
	start := func(group, topic string, queue int) {
		p := &lanePuller{Traffic: t, random: t.newRandom(), request: wire.Pull{Group: group, Topic: topic, QueueID: queue}}
		t.others.start(group, t.route.master, p.consume)
	}
	for queue := range queues {
		for _, group := range []string{history.LaneBase, history.LaneBystander, laneGroup(gray)} {
			start(group, lanesTopic, queue)
		}
	}
	start(laneGroup(gray), "%RETRY%"+laneGroup(gray), 0)
	random := t.newRandom()
	t.others.start(laneGroup(blue), t.route.master, stepping(func(ctx context.Context, c *wire.Conn) error { return t.popLane(ctx, c, random) }))
}

func (t *Traffic) startLaneProducers() {
	random := t.newRandom()
	t.producers.start("lane producer", t.route.master, stepping(func(ctx context.Context, c *wire.Conn) error {
		defer pause(ctx, time.Duration(random.Int64N(int64(100*time.Millisecond))))
		return t.sendToLane(ctx, c, random)
	}))
	for _, name := range []string{gray, blue} {
		random := t.newRandom()
		t.producers.start("switch of "+name, t.route.master, stepping(func(ctx context.Context, c *wire.Conn) error {
			err := t.switchLane(ctx, c, name)
			if err == nil {
				pause(ctx, time.Duration(random.Int64N(int64(3*time.Second))))
			}
			return err
		}))
	}
}

func (r *record) inLanes(change func(*history.Lanes)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.sealed {
		change(&r.history.Lanes)
	}
}

// switchLane opens a closed lane or closes an open one. After a failure it repeats the same switch.
func (t *Traffic) switchLane(ctx context.Context, c *wire.Conn, name string) error {
	last, open := -1, true
	t.inLanes(func(l *history.Lanes) {
		for i, s := range l.Switches {
			if s.Lane == name {
				last, open = i, s.Open == s.Ended.IsZero()
			}
		}
		if last < 0 || !l.Switches[last].Ended.IsZero() {
			last = len(l.Switches)
			l.Switches = append(l.Switches, history.LaneSwitch{Lane: name, Open: open, Began: time.Now()})
		}
	})
	_, err := call(ctx, c, wire.UpdateSubscriptionGroup, nil, laneRequest(name, map[bool]string{true: "open", false: "closed"}[open]))
	if err == nil {
		t.inLanes(func(l *history.Lanes) { l.Switches[last].Ended = time.Now() })
	}
	return err
}

func (t *Traffic) sendToLane(ctx context.Context, c *wire.Conn, random *rand.Rand) error {
	s := history.LaneSend{
		ID: fmt.Sprint("lane-", t.serial.Add(1)), Lane: []string{"red", gray, gray, blue, blue}[random.IntN(5)],
		Delayed: random.IntN(4) == 0, Began: time.Now(),
	}
	request := wire.Send{
		Topic: lanesTopic, QueueID: random.IntN(queues), Properties: wire.Properties("UNIQ_KEY", s.ID, "WMQ_LANE", s.Lane), Body: []byte(s.ID),
	}
	if s.Delayed {
		request.Properties += wire.Properties("TIMER_DELAY_MS", strconv.Itoa(1+random.IntN(3000)))
	}
	_, err := call(ctx, c, wire.SendMessageV2, request.Header(), request.Body)
	s.Ended, s.Acknowledged = time.Now(), err == nil
	t.inLanes(func(l *history.Lanes) { l.Sends = append(l.Sends, s) })
	return err
}

func laneDelivery(group string, m wire.Message) history.LaneDelivery {
	return history.LaneDelivery{
		ID: idOf(m.Body), Group: group, LogOffset: m.CommitLogOffset, Source: m.Properties["__WMQ_LEFT"], At: time.Now(), Finished: true,
	}
}

// inTime is less than a closed lane waits for a member that is silent, and less than the invisible time.
const inTime = 2500 * time.Millisecond

// lanePuller reads one queue, from the broker's offset on.
type lanePuller struct {
	*Traffic
	random  *rand.Rand
	request wire.Pull
}

// consume is a session.
func (p *lanePuller) consume(ctx context.Context, c *wire.Conn) (func(context.Context) error, error) {
	offset, err := committed(ctx, c, p.request)
	p.request.Offset, p.request.Suspend = offset, time.Second
	return func(ctx context.Context) error { return p.pull(ctx, c) }, err
}

func (p *lanePuller) pull(ctx context.Context, c *wire.Conn) error {
	began, slow := time.Now(), p.request.Group == laneGroup(gray)
	got, err := pull(ctx, c, p.request)
	if err != nil {
		return err
	}
	var deliveries []history.LaneDelivery
	for _, m := range got.Messages {
		d := laneDelivery(p.request.Group, m)
		if slow && p.random.IntN(4) == 0 && err == nil {
			d.Finished = false
			_, err = call(ctx, c, wire.ConsumerSendMsgBack, map[string]string{
				"group": d.Group, "offset": strconv.FormatInt(m.CommitLogOffset, 10), "delayLevel": "1",
			}, nil)
		}
		deliveries = append(deliveries, d)
	}
	if slow {
		pause(ctx, batchPause)
	}
	moved := got.NextBeginOffset != p.request.Offset
	p.request.Offset = got.NextBeginOffset
	if err == nil && moved {
		err = commit(ctx, c, p.request)
	}
	for i := range deliveries {
		deliveries[i].Confirmed = err == nil && time.Since(began) < inTime
	}
	p.inLanes(func(l *history.Lanes) { l.Deliveries = append(l.Deliveries, deliveries...) })
	pause(ctx, batchPause+time.Duration(p.random.Int64N(int64(4*batchPause))))
	return err
}

func (t *Traffic) popLane(ctx context.Context, c *wire.Conn, random *rand.Rand) error {
	began := time.Now()
	got, err := c.Pop(ctx, wire.Pop{Group: laneGroup(blue), Topic: lanesTopic, QueueID: wire.AnyQueue, Invisible: invisible, Poll: time.Second})
	if err != nil {
		return err
	}
	for _, m := range got.Messages {
		d := laneDelivery(laneGroup(blue), m.Message)
		d.Finished = err == nil && random.IntN(4) > 0
		if d.Finished {
			_, err = call(ctx, c, wire.AckMessage, m.HandleHeader(), nil)
		}
		d.Confirmed = err == nil && time.Since(began) < inTime
		t.inLanes(func(l *history.Lanes) { l.Deliveries = append(l.Deliveries, d) })
	}
	pause(ctx, batchPause+time.Duration(random.Int64N(int64(4*batchPause))))
	return err
}
