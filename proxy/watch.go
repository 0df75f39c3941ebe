package proxy

import (
	"context"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/remoting"
)

// watchTime is how long a broker holds a notification. A message wakes only one, whose receives may have left. So this also
// bounds how long the receives at other servers can overlook that message.
const watchTime = time.Second

// watches asks brokers when a group has messages. All receives of a group share one notification at each broker, so they
// need no connections of their own and leave nothing behind there. The zero value is ready.
type watches struct {
	mu      sync.Mutex // guards running
	running map[watchKey]*watch
}

type watchKey struct {
	broker                               backend.Broker
	topic, group, filterType, expression string
}

// A watch is one notification.
type watch struct {
	watchKey
	ended context.Context

	// These are set when it has ended.
	hasMessages bool
	err         error
}

// watchKeys returns the keys of a subscription at each of its brokers.
func watchKeys(topic, group string, filter convert.Filter, brokers ...backend.Broker) (keys []watchKey) {
	for _, broker := range brokers {
		keys = append(keys, watchKey{broker, topic, group, filter.Type, filter.Expression})
	}
	return keys
}

// first returns the watch that ends first, or nil if ctx does.
func (ws *watches) first(ctx context.Context, cluster *backend.Cluster, keys []watchKey) *watch {
	ended := make(chan *watch, len(keys))
	var joined []*watch
	for _, key := range keys {
		w := ws.join(cluster, key)
		joined = append(joined, w)
		defer context.AfterFunc(w.ended, func() { ended <- w })()
	}
	select {
	case w := <-ended:
		for _, other := range joined { // watches that began together time out together
			if !w.hasMessages && other.ended.Err() != nil && other.hasMessages {
				return other
			}
		}
		return w
	case <-ctx.Done():
		return nil
	}
}

// join returns the running watch with a key, or starts it.
func (ws *watches) join(cluster *backend.Cluster, key watchKey) *watch {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w := ws.running[key]; w != nil {
		return w
	}
	if ws.running == nil {
		ws.running = make(map[watchKey]*watch)
	}
	ended, end := context.WithCancel(context.Background())
	w := &watch{watchKey: key, ended: ended}
	ws.running[key] = w
	cluster.Go(func(ctx context.Context) {
		defer end()
		began := time.Now()
		w.hasMessages, w.err = w.ask(ctx)
		if !w.hasMessages {
			tasks.Pause(ctx, turnWait-time.Since(began)) // a broker that fails or stops answers at once
		}
		ws.mu.Lock()
		defer ws.mu.Unlock()
		delete(ws.running, key)
	})
	return w
}

func (w *watch) ask(ctx context.Context) (hasMessages bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, watchTime+defaultRequestTimeout)
	defer cancel()
	group, err := w.broker.Group(ctx, w.group)
	if err != nil {
		return false, err
	}
	r := backend.NewRequest(nil, remoting.Notification, &remoting.NotificationRequest{
		ConsumerGroup: []byte(w.group), Topic: []byte(w.topic), QueueID: anyQueue, Order: group.ConsumeMessageOrderly,
		PollTime: watchTime.Milliseconds(), ExpressionType: []byte(w.filterType), Expression: []byte(w.expression),
	})
	defer r.Free()
	r.Poll, r.Topic = watchTime, w.topic
	if err := r.Do(ctx, w.broker); err != nil {
		return false, err
	}
	var answer remoting.NotificationResponse
	err = remoting.DecodeHeader(&r.Response.Ext, &answer)
	return answer.HasMsg, err
}
