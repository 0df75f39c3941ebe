package traffic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/wire"
)

// seriesTopic takes recurring messages, which a master appends also while it refuses clients.
const seriesTopic = "ticks"

var witnessed = []history.Place{{Topic: Topic, Queue: 0}, {Topic: Topic, Queue: 1}, {Topic: seriesTopic}}

// startWitnesses starts a reader at each broker that takes whatever that broker shows, in any role.
func (t *Traffic) startWitnesses() {
	master := t.brokers.AwaitInSync()
	c := wire.Dial(t.tb, master.Addr)
	defer c.Close()
	c.MustCreateTopic(t.tb, seriesTopic, 1)
	for i := range 3 {
		key := fmt.Sprint("series-", i)
		series := wire.Send{Topic: seriesTopic, Properties: wire.Properties("WMQ_TIMER_KEY", key, "WMQ_REPEAT", "@every 1s")}
		master.AwaitAnswer(wire.SendMessageV2, series.Header(), []byte(key))
	}
	for _, b := range t.brokers.Brokers {
		next := slices.Clone(witnessed)
		t.others.start("witness at "+b.Name, fixed(t.others.ctx, b.Addr), stepping(func(ctx context.Context, c *wire.Conn) error {
			pause(ctx, batchPause)
			return t.witness(ctx, c, b.Name, next)
		}))
	}
}

// witness reads each queue from its next place to its end, and advances the places.
func (t *Traffic) witness(ctx context.Context, c *wire.Conn, broker string, next []history.Place) error {
	for i := range next {
		for at, more := &next[i], true; more; {
			got, err := c.Pull(ctx, wire.Pull{Group: "TOOLS_CONSUMER", Topic: at.Topic, QueueID: at.Queue, Offset: at.Offset})
			if err != nil {
				return err
			}
			saw := func(offset int64, record string) {
				s := history.Sighting{Place: *at, Record: record, Broker: broker, At: time.Now()}
				s.Offset = offset
				t.update(func(h *history.History) { h.Sightings = append(h.Sightings, s) })
			}
			for _, m := range got.Messages {
				saw(m.QueueOffset, fmt.Sprintf("%s (stored at %d in %d)", idOf(m.Body), m.CommitLogOffset, m.StoreTimestamp))
			}
			if got.Code == wire.PullOffsetMoved && got.NextBeginOffset < at.Offset {
				saw(at.Offset-1, history.NoRecord)
			}
			if more = got.Code == wire.Success || got.Code == wire.PullOffsetMoved; more {
				at.Offset = got.NextBeginOffset
			}
		}
	}
	return nil
}
