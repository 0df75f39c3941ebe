package backend

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// routeLifetime is how long a route is used before it is reloaded in the background.
const routeLifetime = 20 * time.Second

// doubtedLifetime replaces routeLifetime while a master may be changing.
const doubtedLifetime = 250 * time.Millisecond

const typeAttribute = "message.type"

// NoRoute returns the error for a topic that does not exist, in RocketMQ's words.
func NoRoute(topic string) error {
	return remoting.Errorf(remoting.TopicNotExist, "CODE: 17  DESC: No topic route info in name server for the topic: %s\n"+
		"For more information, please visit the url, https://rocketmq.apache.org/docs/bestPractice/06FAQ", topic)
}

// Topic returns a topic, from the cache if possible. The absence of a topic is never cached.
func (c *Cluster) Topic(ctx context.Context, name string) (*Topic, error) {
	c.mu.RLock()
	t := c.topics[name]
	c.mu.RUnlock()
	if t == nil {
		return c.Reload(ctx, nil, name)
	}
	now, loaded, lifetime := time.Now().UnixMilli(), t.loadedMs.Load(), routeLifetime
	if loaded <= c.doubtedMs.Load() || slices.ContainsFunc(t.Shares, Share.lacksMaster) {
		lifetime = doubtedLifetime
	}
	if now > loaded+lifetime.Milliseconds() && t.loadedMs.CompareAndSwap(loaded, now) {
		// The only possible error is a deleted topic, which the next call reports.
		c.Go(func(ctx context.Context) { _, _ = c.Reload(ctx, nil, name) })
	}
	return t, nil
}

// doubtRoutes makes the cached routes reload soon.
func (c *Cluster) doubtRoutes() { c.doubtedMs.Store(time.Now().UnixMilli()) }

func (s Share) lacksMaster() bool { return !slices.Contains(s.IDs, 0) }

// Reload asks the name servers for a topic. It returns the last known route while none can be reached.
func (c *Cluster) Reload(ctx context.Context, from *Client, name string) (*Topic, error) {
	c.mu.RLock()
	known, generation := c.topics[name], c.changed
	c.mu.RUnlock()
	t, err := c.load(ctx, from, name, known)
	if err != nil && known != nil && !refused(err) {
		if !errors.Is(err, context.Canceled) {
			c.opts.Log.WithError(err).WithField("topic", name).Warn("cannot reload a route, using the last one")
		}
		return known, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil:
		delete(c.topics, name)
	case generation == c.changed:
		c.topics[name] = t
	}
	return t, err
}

// Invalidate drops the cached routes of the named topics.
func (c *Cluster) Invalidate(names ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		delete(c.topics, name)
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

// Changed returns a channel that the next Invalidate closes.
func (c *Cluster) Changed() <-chan struct{} {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.changed
}

// Broker returns the named broker of a topic, or nil if the topic has none of that name.
func (c *Cluster) Broker(ctx context.Context, topic, name string) (Broker, error) {
	if c.local != nil && name == c.local.BrokerName {
		return c.local, nil
	}
	t, err := c.Topic(ctx, topic)
	if err == nil && t.Share(name) == nil {
		t, err = c.Reload(ctx, nil, topic)
	}
	if err != nil || t.Share(name) == nil {
		return nil, err
	}
	return t.Share(name).Broker, nil
}

// loadShares asks the name servers, and no broker. A topic that does not exist has no shares.
func (c *Cluster) loadShares(ctx context.Context, from *Client, name string, known *Topic) (*Topic, error) {
	t := &Topic{Name: name}
	t.loadedMs.Store(time.Now().UnixMilli())
	t.turn.Store(rand.Uint32())
	r := NewRequest(from, remoting.GetRouteInfoByTopic, &remoting.GetRouteInfoRequest{Topic: name})
	defer r.Free()
	if err := c.addLocalRoute(ctx, t, r); err != nil {
		return nil, err
	}
	if err := c.addRemoteRoute(ctx, t, r, known); err != nil {
		return nil, err
	}
	return t, nil
}

func (c *Cluster) load(ctx context.Context, from *Client, name string, known *Topic) (*Topic, error) {
	t, err := c.loadShares(ctx, from, name, known)
	if err != nil {
		return nil, err
	}
	if len(t.Shares) == 0 {
		return nil, NoRoute(name)
	}
	config, err := First(ctx, t.Brokers(), func(ctx context.Context, b Broker) (*remoting.TopicConfig, error) {
		return b.topic(ctx, name)
	})
	if err != nil {
		return nil, err
	}
	// Clients fail at the type UNSPECIFIED.
	t.Type = cmp.Or(config.Attributes[typeAttribute], "NORMAL")
	if t.Type == "UNSPECIFIED" {
		t.Type = Mixed
	}
	slices.SortFunc(t.Shares, func(a, b Share) int { return cmp.Compare(a.Broker.Name(), b.Broker.Name()) })
	return t, nil
}

// addLocalRoute adds what the name server in this process knows.
func (c *Cluster) addLocalRoute(ctx context.Context, t *Topic, r *Request) error {
	if c.local == nil || c.local.NameServer == nil {
		return nil
	}
	if err := c.local.serve(ctx, c.local.NameServer, nil, r); err != nil || r.Response.Code == remoting.TopicNotExist {
		return err
	}
	if err := r.Err(); err != nil {
		return err
	}
	var route remoting.TopicRouteData
	if err := fastjson.Unmarshal(slices.Concat(r.Records...), &route); err != nil {
		return err
	}
	c.addShares(t, &route)
	return nil
}

// addRemoteRoute adds what other name servers know. The broker in this process does not depend on them.
func (c *Cluster) addRemoteRoute(ctx context.Context, t *Topic, r *Request, known *Topic) error {
	if c.local != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, failoverTimeout+failoverTimeout/4)
		defer cancel()
	}
	var route remoting.TopicRouteData
	err := c.askNameServers(ctx, r.Code, &r.Header, &route)
	switch {
	case err == nil || HasCode(err, remoting.TopicNotExist):
		c.addShares(t, &route)
	case c.local == nil:
		return err
	case known != nil: // the broker's registration reports the outage
		for _, share := range known.Shares {
			t.add(share)
		}
	}
	if c.local != nil && (c.local.NameServer == nil || !c.local.Here()) {
		if own := c.local.FindTopic(t.Name); own != nil {
			t.add(Share{c.local, []int64{0}, own.ReadQueueNums, own.WriteQueueNums, own.Perm})
		}
	}
	return nil
}

func (c *Cluster) addShares(t *Topic, route *remoting.TopicRouteData) {
	for _, queues := range route.QueueDatas {
		at := slices.IndexFunc(route.BrokerDatas, func(b remoting.BrokerData) bool { return b.BrokerName == queues.BrokerName })
		if at < 0 {
			continue
		}
		if b := c.broker(&route.BrokerDatas[at]); b != nil {
			ids := slices.Sorted(maps.Keys(route.BrokerDatas[at].BrokerAddrs))
			if b == Broker(c.local) {
				ids = []int64{0} // it finds its master itself
			}
			t.add(Share{b, ids, queues.ReadQueueNums, queues.WriteQueueNums, queues.Perm})
		}
	}
}

// add applies the share's permissions and adds it unless its broker has one.
func (t *Topic) add(share Share) {
	if share.perm&permRead == 0 {
		share.ReadQueues = 0
	}
	if share.perm&permWrite == 0 || share.lacksMaster() {
		share.WriteQueues = 0
	}
	if t.Share(share.Broker.Name()) == nil {
		t.Shares = append(t.Shares, share)
	}
}

// HasRoutes reports whether any route is cached.
func (c *Cluster) HasRoutes() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.topics) > 0
}
