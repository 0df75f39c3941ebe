package proxy

import (
	"context"
	"errors"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/proxy/backend"
)

// A push consumer has a receive open for each topic and broker. A simple consumer may have only one, which names the next of its
// topics and the next queue of that topic. Whatever arrives elsewhere would wait until the client gets there.
//
// So its receive searches all brokers of the topic. It must not return the messages of another topic, because the caller may
// have chosen this one. Instead it yields: it returns empty as soon as another topic has messages.

// maxWatchedTopics bounds the other topics that one receive watches at a time.
const maxWatchedTopics = 128

func (r *receive) simple() bool {
	if r.req.AutoRenew {
		return false
	}
	kind := r.client.Profile().Type
	return kind == v2.ClientType_SIMPLE_CONSUMER || kind == v2.ClientType_CLIENT_TYPE_UNSPECIFIED
}

func (r *receive) spansBrokers() bool {
	return len(r.route.Shares) > 1 && r.simple() && r.Differences.On(difference.GRPCReceiveFromAllBrokers)
}

func (r *receive) mayYield() bool {
	p := r.client.Profile()
	others := len(p.Topics)
	if p.Topics[r.topicName] != nil {
		others--
	}
	return others > 0 && p.Group == r.groupName && r.simple() && r.Differences.On(difference.GRPCEmptyTopicYields)
}

// searches reports whether one held pop would overlook messages for the client.
func (r *receive) searches() bool { return r.spansBrokers() || r.mayYield() }

// findTopic is awaitTopic, but a topic that does not exist yet yields like an empty one.
func (r *receive) findTopic(ctx context.Context) (*backend.Topic, error) {
	if topic, err := r.topic(ctx, r.topicName); err != nil || !topic.Provisional {
		return topic, err
	}
	waiting, stop := r.untilYield(ctx)
	defer stop()
	r.fromStart = true
	topic, err := r.awaitTopic(waiting)
	if err != nil && waiting.Err() != nil {
		return nil, errNoNewMessage
	}
	return topic, err
}

// receiveSimple reports a broker's failure only if no other broker has a message.
func (r *receive) receiveSimple(ctx context.Context) (result error) {
	r.client.Rotation.Asked(r.topicName)
	s := &search{taking: &r.taking, preferred: r.source, leftOut: make(map[string]error)}
	s.pop = func(ctx context.Context, wait time.Duration) (bool, error) {
		pop := r.popRequest(r.client.Client, min(r.req.BatchSize, maxBatchSize), wait, r.req.GetAttemptId())
		defer pop.Free()
		if found, err := r.tryPop(ctx, pop); !found {
			return false, err
		}
		if r.source != s.preferred {
			r.Differences.Use(difference.GRPCReceiveFromAllBrokers)
		}
		result = r.deliver(pop)
		return true, nil
	}
	// The first round cannot yield, or a backlog elsewhere would starve this topic.
	readers, err := s.readers(ctx)
	if err == nil {
		err = s.pollAnywhere(ctx, ctx, readers)
	}
	if err == nil && !s.done && time.Now().Before(r.end) {
		waiting, stop := r.untilYield(ctx)
		defer stop()
		if err = s.run(ctx, waiting); !s.done && waiting.Err() != nil {
			return errNoNewMessage
		}
	}
	if s.done {
		return result
	}
	for _, failure := range s.leftOut {
		if err == nil && !errors.Is(failure, errLost) {
			err = failure
		}
	}
	return popResult(err)
}

// untilYield returns a context that ends when the receive should yield. The caller must call stop.
func (r *receive) untilYield(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	if r.mayYield() {
		r.Cluster.Go(func(closing context.Context) {
			defer cancel()
			defer context.AfterFunc(closing, cancel)()
			r.awaitOtherTopic(ctx)
		})
	}
	return ctx, cancel
}

// awaitOtherTopic returns when another topic of the client has messages, or ctx ends.
func (r *receive) awaitOtherTopic(ctx context.Context) {
	for ctx.Err() == nil {
		// Subscriptions and routes change, so each round reads them again.
		keys, length := r.otherTopics(ctx)
		round, cancel := context.WithTimeout(ctx, length)
		w := r.watches.first(round, r.Cluster, keys)
		for w != nil && !w.hasMessages {
			w = r.watches.first(round, r.Cluster, keys)
		}
		cancel()
		if w != nil && ctx.Err() == nil {
			r.Differences.Use(difference.GRPCEmptyTopicYields)
			tasks.Pause(ctx, r.client.Rotation.Yield(w.topic, len(r.client.Profile().Topics)))
			return
		}
	}
}

// otherTopics returns what to watch, and for how long.
func (r *receive) otherTopics(ctx context.Context) (keys []watchKey, length time.Duration) {
	topics, watched, length := r.client.Profile().Topics, 0, watchTime
	for name, filter := range topics { // in random order, so that no topic always falls beyond the limit
		if name == r.topicName || r.client.Rotation.Ignores(name, len(topics)) {
			continue
		}
		watched++
		if watched > maxWatchedTopics {
			break
		}
		if route, err := r.Cluster.Topic(ctx, name); err == nil {
			keys = append(keys, watchKeys(name, r.groupName, *filter, route.Readers()...)...)
		} else {
			length = topicInterval // the topic may be created, and its own receive reports any other error
		}
	}
	return keys, length
}
