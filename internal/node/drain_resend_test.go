package node_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestDrain_RefusesToDeliverWhatItMoves(t *testing.T) {
	l := startGroups(t, 2)
	a, b := l.all[0], l.all[1]
	ctx := t.Context()
	ordinary := a.put("dead")
	for range 30 {
		a.sendBack(ordinary, -1)
	}
	a.createTopic("Gone", 6)
	a.try("Gone", "parked", "TIMER_DELAY_SEC", "3600")
	a.want(0, "root", remoting.DeleteTopicInBroker, "topic=Gone", "")
	must(t, a.Control().FireNow(ctx, dueTimes(a)["parked"].ID))
	await.Until(t, "the parked message", func() bool { return len(a.parked()) == 1 })
	dead, err := a.Control().DeadLetters(ctx, "G", control.Selection{}, "", 1)
	must(t, err)
	resendAll := control.Change{Action: bulk.Resend, Group: "G", All: true, Rate: 1}
	job, err := a.Control().StartJob(ctx, resendAll, "")
	must(t, err)

	a.drain("{}")
	refused := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), "is being drained") {
			t.Errorf("%s: %v", what, err)
		}
	}
	_, err = a.Control().Resend(ctx, dead.DeadLetters[0].ID, "", "")
	refused("resend", err)
	refused("redrive", a.Control().Redrive(ctx, "0"))
	_, err = a.Control().StartJob(ctx, control.Change{Action: bulk.Redrive, All: true}, "")
	refused("a new job", err)
	await.Until(t, "the end of the running job", func() bool {
		job, err = a.Control().Job(job.ID)
		return err == nil && job.State != bulk.Running
	})
	await.Until(t, "the move", func() bool { return a.drainStatus().DeadLetters == 0 })
	resent, moved := len(a.stored("%RETRY%G")), len(b.stored("%DLQ%G"))
	assert.Equal(t, resent+moved, 30, "of 30 dead letters, %d were resent and %d moved", resent, moved)
	_, err = a.Control().Resend(ctx, fieldOf(ordinary, "msgId"), "", "")
	must(t, err)

	a.drain(`{"cancel":true}`)
	_, err = a.Control().Resend(ctx, dead.DeadLetters[0].ID, "", "")
	must(t, err)
}
