package stats_test

import (
	"runtime"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
)

func TestQueues_CostTheSameHoweverManyATopicHas(t *testing.T) {
	const queues = 20_000
	topic := open(t, clock.NewVirtual(0)).TopicCounters([]byte("T"))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for id := range int32(queues) {
		topic.PutTook(id, 1, 1)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / queues; each > 2000 {
		t.Errorf("a queue's first message allocates %d bytes", each)
	}
}
