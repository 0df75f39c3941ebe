package proxy

import (
	"bytes"
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// Poll is a request to receive.
type Poll struct {
	User            *signature.Client // nil without users
	Topic, Group    string
	Filter          convert.Filter
	Max             int32
	Wait, Invisible time.Duration
}

// Batch is what a receive has taken.
type Batch struct {
	// Messages have their bodies as they are stored.
	Messages []*v2.Message
	// LeftOut has the errors of the broker groups that could not be read, by name.
	LeftOut map[string]error

	service    *service
	deliveries []delivery
}

// GiveBack makes the messages visible again without counting an attempt. It is for a batch that did not reach its consumer.
func (b *Batch) GiveBack() { b.service.giveBack(b.deliveries) }

// directReceive is one call of Direct.Receive.
type directReceive struct {
	taking
	user  *signature.Client
	most  int32
	batch *Batch
}

// Receive pops at whichever broker of the topic has messages. A new group begins at the first message. The batch is empty if the
// wait, ctx or the Direct ends first.
func (d *Direct) Receive(ctx context.Context, p Poll) (*Batch, error) {
	if d.service.draining.Err() != nil || !d.receives.TryRLock() {
		return nil, ErrClosed
	}
	defer d.receives.RUnlock()
	defer d.service.ballast.count()
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // records alias mapped files
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.service.draining, cancel)()
	r := &directReceive{
		taking: taking{
			service: d.service, topicName: p.Topic, groupName: p.Group, end: time.Now().Add(p.Wait),
			invisibleMs: p.Invisible.Milliseconds(), filter: p.Filter, fromStart: true,
		},
		user: p.User, most: p.Max, batch: &Batch{service: d.service, LeftOut: make(map[string]error)},
	}
	if p.User != nil {
		r.userName = p.User.User
	}
	err := (&search{taking: &r.taking, pop: r.take, leftOut: r.batch.LeftOut}).run(ctx, ctx)
	if ctx.Err() != nil {
		r.batch.GiveBack()
		return &Batch{service: d.service}, nil
	}
	if errors.Is(err, errNoNewMessage) {
		err = nil
	}
	return r.batch, err
}

// take pops into the batch; see search.pop.
func (r *directReceive) take(ctx context.Context, wait time.Duration) (done bool, err error) {
	if r.lite() {
		return false, convert.Errorf(v2.Code_BAD_REQUEST, "the group %s is bound to lite topics, which only gRPC clients receive", r.groupName)
	}
	for {
		popped, err := r.pop(ctx, wait)
		if !popped || len(r.batch.Messages) > 0 {
			return len(r.batch.Messages) > 0, err
		}
		wait = 0 // all were discarded
	}
}

func (r *directReceive) pop(ctx context.Context, wait time.Duration) (popped bool, err error) {
	pop := r.popRequest(nil, r.most, wait, "")
	defer pop.Free()
	pop.For = r.user
	if found, err := r.tryPop(ctx, pop); !found {
		return false, err
	}
	deliveries, err := r.translate(pop)
	if err != nil {
		return false, err
	}
	r.batch.deliveries = slices.DeleteFunc(deliveries, r.discard)
	for _, d := range r.batch.deliveries {
		d.message.Body = bytes.Clone(d.message.Body) // a slow consumer must not hold the log's files
		r.batch.Messages = append(r.batch.Messages, d.message)
	}
	return ctx.Err() == nil, nil
}
