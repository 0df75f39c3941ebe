package broker

import (
	"context"
	"strings"

	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/broker/slavesync"
	"github.com/wheelmq/wheelmq/broker/watchdog"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/store"
)

// service is a row of the table of services. Every field but the name is optional. The service's files and system topics are
// listed under that name in internal/disk/declared.
//
// To add a service:
//
//  1. Write it in a package under broker/internal, with an Options struct for its dependencies. Run its goroutines in a
//     tasks.Group, and build on broker/due if it acts at due times. A slave opens it with Standby set, and it must then append
//     nothing until it is promoted.
//  2. Keep state that must survive a crash or a failover in the commit log, with package logstate. Keep other state in a file of
//     b.tables(), which may lag behind the log. The service must write that file when the state changes, as a tasks.Saver does, and
//     at its close, because save is called only for the snapshots of test servers. A table that operators change needs a row kind
//     in changes.go instead of parts, and its routes wrapped in b.logged.
//  3. Construct it and add its row in a new file, as levels.go does. List the constructor in assembleServices after the services
//     that it depends on, and the name in promotionOrder if it has a promote function.
//  4. In services_test.go, add a sample for each kind of message that it holds, which the tests take through a restart, a crash, a
//     promotion, a backup, retention and a deletion. If it holds none, add it to keepNoMessages and test it with newPair.
//  5. Declare its files and system topics, and document them in docs/internals/formats.md and the changelog's downgrade steps.
//
// "go test ./broker ./internal/testing/arch" reports a missing sample, declaration or promotion order entry.
type service struct {
	name    string
	start   func()
	close   func() error                // runs only after Start
	save    func() error                // makes its progress durable
	promote func() error                // ends its standby; see promotionOrder
	follow  func(old, c *config.Config) // applies runtime setting changes
	recheck func()                      // reads the fault rules again
	parts   []slavesync.Part            // what a slave replicates in addition to the log and slavesync's own parts

	hears   string                               // limits arrived to the topics with this prefix
	arrived func(store.Arrival)                  // gets each new record; must not block or allocate
	pin     func() (store.Pin, bool)             // the first record that retention must keep
	settle  func(context.Context) (int64, error) // does what is due and returns the next due time
	delays  delays                               // set if it delivers delayed messages
	decides decide.Source                        // keeps records from consumers; reads ask the rows in order
	holds   held                                 // counts the messages that a drain must wait for

	findings func() []finding.Finding // what needs attention; each /health and each scrape asks, so it must be quick

	topics   processor.TopicRows // forgets a deleted topic
	groups   processor.GroupRows // forgets a deleted group
	progress processor.GroupRows // forgets a group that is deleted with its offsets
}

// delays is a service that delivers delayed messages. The watchdog monitors it, and the virtual clock reads its counts.
type delays interface {
	watchdog.Service
	Due() (next, messages int64)
	Delivered() int64
}

// assembleServices runs the constructors, each of which adds its rows. The services start in this order. They close, and
// forget deleted topics and groups, in reverse order.
func (b *Broker) assembleServices() error {
	for _, assemble := range []func() error{
		b.assembleReads,
		b.assembleStats, b.openChanges, b.assembleTopics, b.assembleLightOffsets, b.assembleOffsets, b.assembleClients, b.recoverChanges,
		b.assembleDeletions, b.assemblePolls, b.assembleOrphans,
		b.assembleAppender, b.assembleDedup, b.assemblePark, b.assembleLevels, b.assembleTimers, b.assembleTransactions, b.assemblePop,
		b.assembleLite, b.assembleRetries, b.assembleLanes, b.assembleStatic, b.assembleJobs, b.assembleSeeding, b.assembleCluster,
		b.assembleExpiry, // after the lanes, or a group would count the expired messages of another lane
		b.assemblePace, b.assembleQuota, b.assembleStartOffsets,
		b.assembleSpace, b.assembleReserve, b.assembleSearcher, b.assembleHistory,
		// A new service goes above, because the scan and the constructors below use the earlier rows.
		b.assembleChanges, b.scanLog, b.assembleWatchdog, b.watchStore, b.assembleScrub, b.assembleSync, b.assembleFaults, b.assembleInFlight,
		b.assembleCold, b.assembleBackup,
	} {
		if err := assemble(); err != nil {
			return err
		}
	}
	return nil
}

// promotionOrder lists every service that has a promote function. The master's last changes and its deletions come before
// anything is appended, due messages need the topics that sync adopts, and jobs and cluster need all other services.
var promotionOrder = []string{
	"reads", "lightOffsets", "changes", "deletions", "sync", "offsets", "dedup", "expiry", "park", "schedule", "pop", "lite", "transactions",
	"seed", "reserve", "timers", "jobs", "lanes", "cluster", "pace", "startOffsets", "clients", "backup",
}

// add appends a row to the table.
func (b *Broker) add(s service) {
	b.services = append(b.services, s)
	if s.decides != nil {
		b.deciders = append(b.deciders, s.decides)
	}
	for first := range b.listeners {
		if s.arrived != nil && (s.hears == "" || s.hears[0] == byte(first)) {
			b.listeners[first] = append(b.listeners[first], listener{s.hears, s.arrived})
		}
	}
}

// listenersOf returns the listeners that may hear a topic. Most topics then need no comparison with the system topics.
func (b *Broker) listenersOf(topic string) []listener {
	if topic == "" {
		return b.listeners[0]
	}
	return b.listeners[topic[0]]
}

// listener holds the fields of a service that are checked for every stored record.
type listener struct {
	prefix  string
	arrived func(store.Arrival)
}

// arrived notifies the services of a readable record.
func (b *Broker) arrived(a store.Arrival) {
	for _, l := range b.listenersOf(a.Topic) {
		if strings.HasPrefix(a.Topic, l.prefix) {
			l.arrived(a)
		}
	}
}
