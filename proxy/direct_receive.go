package proxy

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

const (
	// turnWait is how long a pop may wait at a broker that has messages and hands out none, as it does to a limited group.
	turnWait = 250 * time.Millisecond
	// routeWait is how long a pop waits at the only broker before the receive looks for others.
	routeWait = 20 * time.Second
	// brokerEarly is how long before its end a broker answers a poll.
	brokerEarly = 50 * time.Millisecond
)

var (
	errSilent = errors.New("it has not answered the last request")
	errLost   = errors.New("it has left the topic's route")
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
	user    *signature.Client
	watches *watches
	most    int32
	batch   *Batch
	popped  time.Time // of the last pop, which went to source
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
		user: p.User, watches: &d.watches, most: p.Max, batch: &Batch{service: d.service, LeftOut: make(map[string]error)},
	}
	if p.User != nil {
		r.userName = p.User.User
	}
	err := r.run(ctx)
	if ctx.Err() != nil {
		r.batch.GiveBack()
		return &Batch{service: d.service}, nil
	}
	if errors.Is(err, errNoNewMessage) {
		err = nil
	}
	return r.batch, err
}

func (r *directReceive) run(ctx context.Context) error {
	for round := 0; ; round++ {
		readers, err := r.readers(ctx)
		if err != nil {
			return err
		}
		if local, ok := readers[0].(*backend.Local); ok && len(readers) == 1 && local.Here() {
			err = r.pollHere(ctx, local)
		} else {
			err = r.pollAnywhere(ctx, readers, round == 0)
		}
		if err != nil || len(r.batch.Messages) > 0 || ctx.Err() != nil || !time.Now().Before(r.end) {
			return err
		}
	}
}

// readers returns the brokers of the topic, beginning at a random one.
func (r *directReceive) readers(ctx context.Context) (_ []backend.Broker, err error) {
	if r.route, err = r.awaitTopic(ctx); err != nil {
		return nil, err
	}
	maps.DeleteFunc(r.batch.LeftOut, func(_ string, err error) bool { return errors.Is(err, errLost) })
	for _, share := range r.route.Lost {
		r.note(share.Broker, errLost)
	}
	readers := r.route.Readers()
	if len(readers) == 0 {
		return nil, errNoReadableQueue
	}
	first := rand.IntN(len(readers))
	return slices.Concat(readers[first:], readers[:first]), nil
}

// pollHere holds a pop at the only broker.
func (r *directReceive) pollHere(ctx context.Context, local *backend.Local) error {
	wait := min(time.Until(r.end), routeWait)
	until := time.Now().Add(wait)
	if wait > 0 {
		wait += brokerEarly
	}
	err := r.take(ctx, local, wait)
	if err == nil && len(r.batch.Messages) == 0 {
		tasks.Pause(ctx, min(time.Until(until), turnWait)) // a broker that stops holds no pop
	}
	return err
}

// pollAnywhere pops at each broker in the first round, and later at one that says that it has something. It holds no pop for
// long, because one that is given up at a remote broker may have taken messages. It fails if all brokers do.
func (r *directReceive) pollAnywhere(ctx context.Context, readers []backend.Broker, firstRound bool) error {
	if firstRound {
		r.tryEach(ctx, readers)
	} else if w := r.watches.first(ctx, &r.taking, readers); w != nil {
		r.follow(ctx, w)
	}
	for _, broker := range readers {
		if r.batch.LeftOut[broker.Name()] == nil {
			return nil
		}
	}
	return r.batch.LeftOut[readers[0].Name()]
}

func (r *directReceive) tryEach(ctx context.Context, readers []backend.Broker) {
	answering := slices.ContainsFunc(readers, func(b backend.Broker) bool { return !backend.Failing(b) })
	for _, broker := range readers {
		switch {
		case ctx.Err() != nil:
			return
		case answering && backend.Failing(broker):
			r.note(broker, errSilent)
			r.watches.join(&r.taking, broker) // it finds out when the broker is back
		case len(r.batch.Messages) == 0:
			r.note(broker, r.take(ctx, broker, 0))
		}
	}
}

// follow acts on the answer of a watch.
func (r *directReceive) follow(ctx context.Context, w *watch) {
	if !w.hasMessages {
		r.note(w.broker, w.err)
		return
	}
	var wait time.Duration
	if r.source == w.broker && time.Since(r.popped) < turnWait {
		wait = min(time.Until(r.end), turnWait)
	}
	r.note(w.broker, r.take(ctx, w.broker, wait))
	if r.batch.LeftOut[w.broker.Name()] != nil {
		tasks.Pause(ctx, min(time.Until(r.end), turnWait))
	}
}

func (r *directReceive) note(broker backend.Broker, err error) {
	if err == nil {
		delete(r.batch.LeftOut, broker.Name())
	} else {
		r.batch.LeftOut[broker.Name()] = err
	}
}

// take pops at a broker into the batch.
func (r *directReceive) take(ctx context.Context, broker backend.Broker, wait time.Duration) (err error) {
	r.source = broker
	if r.group, err = broker.Group(ctx, r.groupName); err != nil {
		return err
	}
	if r.lite() {
		return convert.Errorf(v2.Code_BAD_REQUEST, "the group %s is bound to lite topics, which only gRPC clients receive", r.groupName)
	}
	for {
		popped, err := r.pop(ctx, wait)
		r.popped = time.Now()
		if !popped || len(r.batch.Messages) > 0 {
			return err
		}
		wait = 0 // all were discarded
	}
}

func (r *directReceive) pop(ctx context.Context, wait time.Duration) (popped bool, err error) {
	pop := r.popRequest(nil, r.most, wait, "")
	defer pop.Free()
	pop.For = r.user
	if err := pop.Do(ctx, r.source); err != nil || len(pop.Records) == 0 {
		if err = popResult(err); errors.Is(err, errNoNewMessage) {
			err = nil
		}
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
