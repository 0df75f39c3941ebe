package longpoll

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestPool_TopicsTakeTurns(t *testing.T) {
	quiet := "quiet"
	for classOf(quiet) == classOf("busy") {
		quiet += "er"
	}
	var p pool
	for offset := range int64(5) {
		p.push(task{waiters: &Waiter{Topic: "busy", Offset: offset}})
	}
	p.push(task{waiters: &Waiter{Topic: quiet, Offset: 100}})
	var offsets []int64
	for more := true; more; {
		var next task
		next, more = p.take()
		offsets = append(offsets, next.waiters.Offset)
	}
	assert.DeepEqual(t, offsets, []int64{0, 100, 1, 2, 3, 4})
}
