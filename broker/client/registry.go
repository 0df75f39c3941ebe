package client

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/multimap"
	"github.com/wheelmq/wheelmq/internal/base/recent"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// defaultExpireMs is how long a client lives without a heartbeat (channelExpiredTimeout).
const defaultExpireMs = 120_000

// Options configure a Registry.
type Options struct {
	WireClock clock.Clock
	Log       logrus.FieldLogger
	ExpireMs  int64                 // 0: 120,000
	Config    persist.Dir           // directory of wheelmqSubscriptions.json and wheelmqMembers.json; may be nil
	Metrics   prometheus.Registerer // may be nil
	Health    *health.Registry      // may be nil

	Differences *difference.Set // may be nil
	// Topics, if set, lets the registry forget the subscriptions to topics that are gone.
	Topics interface{ Exists(topic string) bool }
}

// Beat is a decoded heartbeat (request code 34).
type Beat struct {
	ClientID  string
	Language  remoting.Language
	Version   int32
	Producers []string // group names
	Consumers []Consumer
	// Fingerprint is the hash of the client's subscriptions, 0 from a client that sends
	// full heartbeats only. WithoutSub says that Consumers carry no subscriptions because
	// they have not changed.
	Fingerprint int32
	WithoutSub  bool
	// Proxied says that a proxy sends the heartbeat for a gRPC client.
	Proxied bool
}

// Consumer is a heartbeat's entry about one consumer group.
type Consumer struct {
	Group            string
	ConsumeType      string
	MessageModel     string
	ConsumeFromWhere string
	Subscriptions    []*Subscription
	Notify           bool // the group's notifyConsumerIdsChangedEnable
}

// Registry holds the clients of one broker. It is safe for concurrent use, and Group does not allocate.
type Registry struct {
	opts Options

	mu        sync.RWMutex // guards this block and everything in it
	consumers map[string]*consumers
	producers map[string]map[uint64]*Member
	channels  map[string]map[uint64]*producerChannel // producers by client ID
	expected  expected
	churn     recent.Table[string, string] // by consumer group, with the client ID of the last departure
	history   history
	// producing and consuming name the groups of each connection.
	producing, consuming multimap.Map[uint64, string]
	subscribers          multimap.Map[string, string] // consumer groups by topic

	producerChurn recent.Table[string, struct{}] // by host; guarded by mu

	senders     map[senderKey]*sender // of half messages; guarded by mu
	sendersKept int                   // by the last sweep

	memberLog  memberLog
	requesters requesters
	calls      calls
	saved      *savedSubscriptions
	returning  returning
	conflicts  atomic.Int64 // logged subscription conflicts

	expireMs atomic.Int64 // as Options.ExpireMs
	idle     atomic.Bool  // the expiry loop has no deadline
	kick     tasks.Signal // wakes the expiry loop
	tasks    *tasks.Group
}

// New returns an empty registry.
func New(opts Options) (*Registry, error) {
	if opts.ExpireMs <= 0 {
		opts.ExpireMs = defaultExpireMs
	}
	r := &Registry{
		opts:       opts,
		consumers:  make(map[string]*consumers),
		producers:  make(map[string]map[uint64]*Member),
		channels:   make(map[string]map[uint64]*producerChannel),
		senders:    make(map[senderKey]*sender),
		requesters: newRequesters(),
		memberLog:  memberLog{log: opts.Log, clock: opts.WireClock, wake: tasks.NewSignal()},
		kick:       tasks.NewSignal(),
		tasks:      tasks.New(opts.WireClock),
	}
	r.saved = newSavedSubscriptions(&opts, r.tasks, r.isObsolete)
	r.expireMs.Store(opts.ExpireMs)
	r.calls = calls{log: opts.Log, tasks: r.tasks}
	if err := r.register(); err != nil {
		return nil, err
	}
	return r, nil
}

// Start begins to expire silent clients.
func (r *Registry) Start() {
	r.expect()
	r.ExpectFilters()
	r.tasks.Repeat(r.kick, r.expire)
	r.tasks.Repeat(r.memberLog.wake, r.memberLog.write)
	if r.opts.Config != nil {
		r.saved.saver.Start()
	}
}

// Close stops the registry, cancels calls to clients and saves its files.
func (r *Registry) Close() error {
	r.tasks.Stop()
	r.memberLog.write()
	_ = r.saved.saver.Save() // the saver logs a failure, and heartbeats bring the subscriptions again
	r.saveLeaving()
	return nil
}

// Heartbeat registers or refreshes a client. If a group's members or topics changed, all members including the sender
// are sent NOTIFY_CONSUMER_IDS_CHANGED (40) before it returns. subChanged asks for a full heartbeat.
func (r *Registry) Heartbeat(conn remoting.Conn, beat *Beat) (subChanged bool) {
	member := Member{
		Conn: conn, ClientID: beat.ClientID, Language: beat.Language, Version: beat.Version,
		LastUpdate: r.opts.WireClock.NowMillis(), addr: conn.RemoteAddr(),
	}
	var changes []change
	var conflicts []conflict
	r.mu.Lock()
	for _, group := range beat.Producers {
		r.addProducer(group, member, beat.Proxied)
	}
	for i := range beat.Consumers {
		group, changed, differs := r.addConsumer(member, beat, &beat.Consumers[i], &conflicts)
		subChanged = subChanged || differs
		if changed {
			changes = append(changes, change{group.name, group.conns()})
		}
	}
	r.mu.Unlock()
	// ConnClosed may have run before the member was added.
	if conn.Closed() {
		r.ConnClosed(conn)
	}
	r.announce(changes)
	r.warn(conflicts)
	r.wakeExpiry()
	return subChanged || beat.Fingerprint == 0
}

// addConsumer applies one entry of a heartbeat. r.mu is held.
func (r *Registry) addConsumer(
	member Member, beat *Beat, c *Consumer, conflicts *[]conflict,
) (group *consumers, changed, differs bool) {
	group = r.consumers[c.Group]
	if group == nil {
		group = newConsumers(c.Group)
		r.consumers[c.Group] = group
	}
	r.expected.remove(c.Group, member.ClientID)
	replaced := group.members[member.Conn.ID()]
	if changed = group.join(member, c); changed {
		r.noteLeave(c.Group, replaced)
		r.memberLog.add("a consumer joined its group", c.Group, &member, member.LastUpdate)
	}
	group.identify(group.members[member.Conn.ID()], beat, c.Subscriptions)
	r.consuming.Add(member.Conn.ID(), c.Group)
	differs = group.fingerprint != beat.Fingerprint
	if !beat.WithoutSub {
		if c.MessageModel != Broadcasting { // each broadcasting member reads every queue with its own filter
			*conflicts = append(*conflicts, group.findConflicts(member.ClientID, c.Subscriptions)...)
		}
		group.subscribe(member.Conn.ID(), c.Subscriptions, beat.Fingerprint)
		changed = r.electSubscriptions(group) || changed
	}
	if group.view == nil {
		r.publish(group)
	}
	return group, changed, differs
}

// publish shows a group's changes to readers. r.mu is held.
func (r *Registry) publish(group *consumers) {
	group.view = group.snapshot()
	r.index(group, group.view.topicSet())
	r.saveFilters(group.name, group.view.filters)
}

// index lists a group under exactly these topics. r.mu is held.
func (r *Registry) index(group *consumers, topics []string) {
	for _, topic := range group.indexed {
		r.subscribers.Remove(topic, group.name)
	}
	for _, topic := range topics {
		r.subscribers.Add(topic, group.name)
	}
	group.indexed = topics
}

// Unregister removes a client from a producer and a consumer group, either of which may be "" (request code 35).
func (r *Registry) Unregister(conn remoting.Conn, clientID, producerGroup, consumerGroup string) {
	var changes []change
	r.mu.Lock()
	if producerGroup != "" {
		r.leaveProducers(producerGroup, conn.ID())
		r.identifySender(conn, producerGroup, clientID)
		r.noteShutdown(conn, producerGroup, clientID)
	}
	if consumerGroup != "" {
		changes = r.unregisterConsumer(consumerGroup, clientID, conn.ID())
	}
	r.mu.Unlock()
	r.announce(changes)
}

// unregisterConsumer removes a connected or expected member. r.mu is held.
func (r *Registry) unregisterConsumer(name, clientID string, connID uint64) []change {
	expected := r.expected.groups[name][clientID]
	r.expected.remove(name, clientID)
	changes := r.leaveConsumers(nil, name, connID)
	if group := r.consumers[name]; expected && group != nil && len(changes) == 0 {
		changes = append(changes, change{name, group.conns()})
	}
	return changes
}

// ConnClosed removes a connection from all its groups and notifies the other members.
func (r *Registry) ConnClosed(conn remoting.Conn) {
	r.requesters.remove(conn)
	var changes []change
	r.mu.Lock()
	for i, group := range r.producing.Of(conn.ID()) {
		// A gRPC producer has a group for each topic, and never unregisters: the proxy closes its connection instead.
		if m := r.producers[group][conn.ID()]; i == 0 && m.proxied {
			r.noteShutdown(conn, group, m.ClientID)
		}
		r.leaveProducers(group, conn.ID())
	}
	for _, group := range r.consuming.Of(conn.ID()) {
		r.keepFilters(r.consumers[group])
		changes = r.leaveConsumers(changes, group, conn.ID())
	}
	r.unlockAndAnnounce(changes)
}

// unlockAndAnnounce releases r.mu and reports lost members to their groups, unless the broker stops.
func (r *Registry) unlockAndAnnounce(changes []change) {
	stopping := r.expected.leaving != nil
	r.mu.Unlock()
	if !stopping {
		r.announce(changes)
	}
}

// leaveConsumers takes connections out of a consumer group. r.mu is held.
func (r *Registry) leaveConsumers(changes []change, name string, connIDs ...uint64) []change {
	group := r.consumers[name]
	if group == nil {
		return changes
	}
	before := len(group.members)
	for _, id := range connIDs {
		r.noteDeparture(name, group.members[id])
		r.noteLeave(name, group.members[id])
		delete(group.members, id)
		delete(group.byMember, id)
		r.consuming.Remove(id, name)
	}
	switch {
	case len(group.members) == before:
		return changes
	case len(group.members) == 0:
		delete(r.consumers, name)
		r.index(group, nil)
		r.saveFilters(name, nil)
		return changes
	}
	if r.expected.leaving == nil { // a stop must not change what is remembered
		r.electSubscriptions(group)
	}
	r.publish(group)
	return append(changes, change{name, group.conns()})
}

// Group returns a consumer group that is online, or nil.
func (r *Registry) Group(name []byte) *ConsumerGroup {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if group := r.consumers[string(name)]; group != nil {
		return group.view
	}
	return nil
}

// Remembered returns a group's last subscription to a topic, even if the group is offline, or nil.
func (r *Registry) Remembered(group, topic []byte) *Subscription {
	return r.saved.subscription(group, topic)
}

// isObsolete reports whether a topic does not exist, and no member of a group waits for it.
func (r *Registry) isObsolete(group, topic string) bool {
	if r.opts.Topics == nil || r.opts.Topics.Exists(topic) {
		return false
	}
	online := r.Group([]byte(group))
	return online == nil || online.Subscription([]byte(topic)) == nil
}

// DeleteGroup removes a group's saved subscriptions, and its expected and former members.
func (r *Registry) DeleteGroup(group string) {
	r.saved.forget(group)
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.expected.groups, group)
	r.churn.Delete(group)
	r.history.forget(group)
}

// Groups returns the names of the consumer groups that are online and subscribe to a
// topic, sorted; "" means any topic.
func (r *Registry) Groups(topic string) []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	names := []string{}
	if topic == "" {
		names = slices.AppendSeq(names, maps.Keys(r.consumers))
	} else {
		names = append(names, r.subscribers.Of(topic)...)
	}
	slices.Sort(names)
	return names
}
