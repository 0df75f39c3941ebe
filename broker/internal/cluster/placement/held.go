package placement

import (
	"context"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
)

// maxHold bounds how long an answer is held. The message is already stored, so the client must not time out.
const maxHold = time.Second

// heldAnswers slows the senders of named timers while the timer service lags behind. Storing such a send and holding its
// answer costs far less than holding the request, which would have to be copied and served again.
type heldAnswers struct {
	mu        sync.Mutex // guards the fields below
	waiting   []*remoting.Pending
	releasing bool
}

// mayHold reports whether holding the answer to a send would slow its sender.
func (s *Service) mayHold(ex *remoting.Exchange) bool {
	return !ex.Req.IsOneway() && !s.opts.Waits()
}

// hold keeps back the answer to a send that has just been served.
func (s *Service) hold(ex *remoting.Exchange) {
	if ex.Deferred() {
		return
	}
	pending := ex.Defer()
	pending.Reply, ex.Reply = ex.Reply, pending.Reply
	h := &s.held
	h.mu.Lock()
	h.waiting = append(h.waiting, pending)
	first := !h.releasing
	h.releasing = true
	h.mu.Unlock()
	if first && !s.opts.Tasks.Go(s.release) {
		stopped, cancel := context.WithCancel(context.Background())
		cancel()
		s.release(stopped)
	}
}

// release sends the held answers once the timer service has nearly caught up, or after maxHold.
func (s *Service) release(ctx context.Context) {
	var batch []*remoting.Pending
	for h := &s.held; ; {
		h.mu.Lock()
		batch, h.waiting = h.waiting, batch[:0]
		h.releasing = len(batch) > 0
		h.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		limit, cancel := context.WithTimeout(ctx, maxHold)
		s.opts.Names.AwaitEnqueuer(limit)
		cancel()
		for _, pending := range batch {
			pending.Send()
		}
		clear(batch)
	}
}
