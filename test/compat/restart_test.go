package compat

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
)

// TestCleanRestart_KeepsOffsetsAndPendingDelays stops the server with SIGTERM
// while delayed messages wait; one of the delays ends while it is down or soon
// after. A new member of the group gets the delayed messages and nothing that
// was consumed before; a member of another group lives through the restart and
// gets each once: the server counts it in until its next heartbeat. With the real
// broker it gives its queues back when it divides them before that (the Go client
// takes "no consumer for this group" for nobody), loses what it had not committed
// of all but one of them, and gets that again.
func TestCleanRestart_KeepsOffsetsAndPendingDelays(t *testing.T) {
	t.Parallel()
	server := peer.StartTarget(t, nil)
	l := newLabOn(t, server, 2)
	through := *l
	through.group = suite.Name(t, "through")
	p := l.producer(t)

	before := l.consume(t)
	living := through.consume(t)
	plain := numbered("plain", 20)
	for i := range plain {
		goclient.Send(t, p, l.message("plain %d", i))
	}
	before.wantOnce(t, plain...)
	living.wantOnce(t, plain...)
	l.committed(t, len(plain))
	before.close(t)

	begin := make(map[string]time.Time)
	var delayed []string
	for _, level := range suite.Sized([]int{1, 2}, []int{1, 2, 3, 4}) {
		for i := range 3 {
			body := fmt.Sprintf("delayed %d of level %d", i, level)
			begin[body] = time.Now()
			delayed = append(delayed, body)
			goclient.Send(t, p, l.message("%s", body).WithDelayTimeLevel(level))
		}
	}
	server.Restart()
	t.Logf("down and up again %v after the last send", time.Since(begin[delayed[len(delayed)-1]]).Round(time.Millisecond))

	after := l.consume(t)
	after.wait(t, len(delayed))
	awaitConsumed(t, limit, "the living member gets everything", delayed, living.counts)
	for name, box := range map[string]*inbox{"new member": after, "living member": living} {
		counts := box.counts()
		for _, body := range delayed {
			if counts[body] < 1 || counts[body] > 1 && (name == "new member" || peer.TargetKind() == peer.Ours) {
				t.Errorf("%s: %q arrived %d times, want once", name, body, counts[body])
			}
		}
		for _, a := range box.all() {
			var level, i int
			if _, err := fmt.Sscanf(string(a.Body), "delayed %d of level %d", &i, &level); err != nil {
				continue
			}
			waited := a.at.Sub(begin[string(a.Body)])
			assert.AtLeast(t, waited, await.Shortest(delayOf(level)), "%s: %q arrived after %v, before its %v", name, a.Body, waited, delayOf(level))
		}
	}
	for body := range after.counts() {
		assert.False(t, strings.HasPrefix(body, "plain"), "%q was consumed before the restart and arrived again", body)
	}
	got := l.rewire(t).stored(t)
	assert.Equal(t, got, int64(len(plain)+len(delayed)), "messages in the topic")

	goclient.Send(t, p, l.message("the old producer goes on"))
	suite.Eventually(t, limit, "the old producer reaches the living member", func() bool {
		return living.counts()["the old producer goes on"] > 0
	})
}

// TestPlannedRestart_UnderLoad stops the server with SIGTERM and starts it while
// two members of a group consume and four senders send, every third message
// delayed. A send that fails is sent again, as an application does. Everything
// arrives; the server promises more than the real broker: whoever has no answer
// has stored nothing, so a message that is sent again is stored once, and the
// members keep their queues, so nothing comes twice.
func TestPlannedRestart_UnderLoad(t *testing.T) {
	t.Parallel()
	for _, flush := range []string{"ASYNC_FLUSH", "SYNC_FLUSH"} {
		t.Run(flush, func(t *testing.T) {
			t.Parallel()
			server := peer.StartTarget(t, map[string]string{"flushDiskType": flush})
			l := newLabOn(t, server, 4)
			members := []*inbox{l.consume(t), l.consume(t)}
			probes := l.divided(t, members)
			sending, stop := context.WithCancel(t.Context())
			var senders sync.WaitGroup
			loads := make([]*restartLoad, 4)
			for i := range loads {
				loads[i] = &restartLoad{l: l, p: l.producer(t), name: fmt.Sprintf("sender %d", i), delayed: i%2 == 0}
				senders.Go(func() { loads[i].run(sending, t) })
			}
			goOn(t, members)
			begin := time.Now()
			server.Restart()
			down := time.Since(begin)
			goOn(t, members)
			stop()
			senders.Wait()
			l.rewire(t).wantAll(t, probes, loads, members)
			t.Logf("down and up in %v: %s", down.Round(time.Millisecond), restartReport(loads))
		})
	}
}

// divided waits until two members have divided the queues, and returns how many probes that took:
// what a member has of a queue that it is about to lose may come twice.
func (l *lab) divided(t *testing.T, members []*inbox) (probes int) {
	t.Helper()
	p := l.producer(t)
	suite.Eventually(t, limit, "each member has half of the queues, twice in a row", func() bool {
		for range 2 {
			from := []int{len(members[0].all()), len(members[1].all())}
			const round = 16
			for range round {
				goclient.Send(t, p, l.message("probe %d", probes))
				probes++
			}
			suite.Eventually(t, limit, "the probes arrive", func() bool {
				return len(members[0].all())+len(members[1].all()) >= from[0]+from[1]+round
			})
			if !disjoint(members, from) {
				return false
			}
		}
		return true
	})
	return probes
}

// disjoint tells whether two members have got something each, and nothing of the same queue, since
// they had so much.
func disjoint(members []*inbox, from []int) bool {
	queues := [2]map[int]bool{{}, {}}
	for i, member := range members {
		for _, a := range member.all()[from[i]:] {
			queues[i][a.Queue.QueueId] = true
		}
	}
	for id := range queues[0] {
		if queues[1][id] {
			return false
		}
	}
	return len(queues[0]) > 0 && len(queues[0]) == len(queues[1])
}

// goOn waits until both members have got more than they have.
func goOn(t *testing.T, members []*inbox) {
	t.Helper()
	const more = 50
	at := []int{len(members[0].all()), len(members[1].all())}
	suite.Eventually(t, limit, "both members go on", func() bool {
		return len(members[0].all()) > at[0]+more && len(members[1].all()) > at[1]+more
	})
}

// restartLoad is a producer that sends until it is told to end.
type restartLoad struct {
	l       *lab
	p       rocketmq.Producer
	name    string
	delayed bool

	bodies  []string
	retried map[string]int // sends that failed, by body
	longest time.Duration  // from the first try to the answer
}

func (r *restartLoad) run(ctx context.Context, t *testing.T) {
	r.retried = make(map[string]int)
	for n := 0; ctx.Err() == nil; n++ {
		m := r.l.message("%s: %d", r.name, n)
		if r.delayed && n%3 == 0 {
			m.WithDelayTimeLevel(1 + n%2)
		}
		body, begin := string(m.Body), time.Now()
		if err := r.send(t, m); err != nil {
			t.Errorf("%s was not sent: %v", body, err)
			return
		}
		r.bodies, r.longest = append(r.bodies, body), max(r.longest, time.Since(begin))
		time.Sleep(2 * time.Millisecond)
	}
}

func (r *restartLoad) send(t *testing.T, m *primitive.Message) error {
	for try := time.Now(); time.Since(try) < limit; time.Sleep(20 * time.Millisecond) {
		result, err := r.p.SendSync(t.Context(), m)
		if err == nil && result.Status == primitive.SendOK {
			return nil
		}
		r.retried[string(m.Body)]++
	}
	return errors.New("every try failed")
}

// wantAll wants what was sent stored and consumed, after so many probes.
func (l *lab) wantAll(t *testing.T, probes int, loads []*restartLoad, members []*inbox) {
	t.Helper()
	failed := make(map[string]int)
	for _, r := range loads {
		for _, body := range r.bodies {
			failed[body] = r.retried[body]
		}
	}
	got := func() map[string]int {
		all := members[0].counts()
		for body, n := range members[1].counts() {
			all[body] += n
		}
		maps.DeleteFunc(all, func(body string, _ int) bool { return strings.HasPrefix(body, "probe") })
		return all
	}
	suite.Eventually(t, limit, fmt.Sprintf("all of %d messages arrive", len(failed)), func() bool { return len(got()) >= len(failed) })
	once := l.server.Kind == peer.Ours
	if n := l.stored(t); once && n != int64(probes+len(failed)) {
		t.Errorf("%d messages are in the topic, want %d", n, probes+len(failed))
	}
	for body, n := range got() {
		if retries, sent := failed[body]; !sent {
			t.Errorf("%q arrived and was never acknowledged", body)
		} else if once && n != 1 {
			t.Errorf("%q arrived %d times, want once; %d of its sends failed", body, n, retries)
		}
	}
}

func restartReport(loads []*restartLoad) string {
	sent, failed, longest := 0, 0, time.Duration(0)
	for _, r := range loads {
		sent, longest = sent+len(r.bodies), max(longest, r.longest)
		for n := range maps.Values(r.retried) {
			failed += n
		}
	}
	return fmt.Sprintf("%d messages, %d sends failed and were sent again, the longest took %v", sent, failed, longest.Round(time.Millisecond))
}
