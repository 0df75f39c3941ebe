// Package rig provides an in-memory store and metadata tables for testing one service, with a virtual clock and fault
// injection.
package rig

import (
	"net/netip"
	"strings"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// Host is the address of the store and of every client.
var Host = netip.MustParseAddrPort("127.0.0.1:10911")

// A Rig runs nothing in the background. It has the topic T and the group G.
type Rig struct {
	*testing.T
	testlog.Recorder
	Clock       *clock.Virtual
	Disk        Disk
	Store       *store.Store
	Appender    *appender.Appender
	Config      persist.Dir
	Topics      *topic.Table
	Groups      *subscription.Table
	Offsets     *offset.Table
	Park        *park.Service
	Differences *difference.Set

	owner     *testing.T // T outside of any Step
	countdown int        // to the write that Retry refuses
}

// New returns a Rig that ends with the test.
func New(t *testing.T) *Rig {
	r := &Rig{T: t, owner: t, Recorder: testlog.Record(), Clock: clock.NewVirtual(1_900_000_000_000)}
	r.Differences = require.Value(difference.NewSet(""))(t)
	r.Store = require.Value(store.Open(store.Options{
		FS: region.NewFaulty(region.NewMappedMemory(), &r.Disk), Clock: r.Clock, Log: r.Log, StoreHost: Host,
		TagsCode: func(string, []byte) int64 { return 0 }, CommitLogFileSize: 1 << 20, MaxMessageSize: 1 << 19,
	}))(t)
	Cleanup(t, func() { _ = r.Store.Close() }) // the test may have broken the store
	r.Appender = appender.New(r.Store)
	r.Config = persist.In(r.Store.FS(), "config")
	r.Topics = require.Value(topic.New(topic.Options{Clock: r.Clock, Log: r.Log, Differences: r.Differences, CommitLog: r.Store, Cluster: "C", Broker: "a"}))(t)
	r.Groups = require.Value(subscription.New(subscription.Options{Clock: r.Clock, Log: r.Log}))(t)
	r.Offsets = require.Value(offset.New(offset.Options{Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Config: r.Config}))(t)
	r.Park = require.Value(park.New(park.Options{Appender: r.Appender, Log: r.Log, Differences: r.Differences, QueueLength: func() int64 { return 0 }}))(t)
	r.Topic("T")
	r.Group("G")
	return r
}

// Advance moves the clock.
func (r *Rig) Advance(ms int64) { r.Clock.Set(r.Clock.NowMillis() + ms) }

// Topic makes or edits a topic with one queue. An edit is "+name=value" or "-name".
func (r *Rig) Topic(name string, edits ...string) *topic.Config {
	require.Value(r.Topics.Update(topic.Config{TopicName: name, ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6, Attributes: Edits(edits...)}))(r)
	return r.Topics.GetString(name)
}

// Group makes or edits a group.
func (r *Rig) Group(name string, edits ...string) *subscription.Config {
	require.NoError(r, r.Groups.Update(subscription.Config{GroupName: name, ConsumeEnable: true, Attributes: Edits(edits...)}))
	return r.Groups.Get(name)
}

// Edits returns the table of some "name=value".
func Edits(pairs ...string) map[string]string {
	table := make(map[string]string)
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		table[name] = value
	}
	return table
}

// Props encodes the properties "name=value name=value".
func Props(text string) []byte {
	return []byte(strings.NewReplacer("=", "\x01", " ", "\x02").Replace(text + " "))
}

// Record returns a message for queue 0.
func Record(topicName, body, props string) *message.Record {
	return &message.Record{Topic: topicName, Body: []byte(body), Properties: Props(props), BornHost: Host, StoreHost: Host}
}

// Put stores a Record. The result aliases the log.
func (r *Rig) Put(topicName, body, props string) *message.View {
	res, _ := r.Store.Put(Record(topicName, body, props), nil)
	require.NoError(r, appender.Refusal(res))
	return r.At(res.CommitLogOffset)
}

// At returns the record at a log offset.
func (r *Rig) At(logOffset int64) *message.View {
	v := new(message.View)
	require.NoError(r, r.Store.With(logOffset, 0, v, func() {}))
	return v
}

// Queue returns queue 0 of a topic.
func (r *Rig) Queue(topicName string) *store.ConsumeQueue { return r.Store.Queue([]byte(topicName), 0) }

// Bodies returns those of the readable messages in queue 0 of a topic.
func (r *Rig) Bodies(topicName string) (bodies []string) {
	require.Value(r.Store.Walk(r.Queue(topicName), 0, clock.Never, func(v *message.View) error {
		bodies = append(bodies, string(v.Body))
		return nil
	}))(r)
	return bodies
}

// Clients returns a new registry of clients.
func (r *Rig) Clients() *client.Registry {
	return require.Value(client.New(client.Options{WireClock: r.Clock, Log: r.Log}))(r)
}

// Polls returns a new service for long polls.
func (r *Rig) Polls() *longpoll.Service {
	return require.Value(longpoll.New(longpoll.Options{WireClock: r.Clock, Log: r.Log}))(r)
}

// Reporter is what testing.TB and rapid.T have in common.
type Reporter interface {
	require.T
	Cleanup(func())
	Error(args ...any)
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// Cleanup is t.Cleanup for a function that refers to a whole server. Package testing keeps the functions of a parallel test
// until its parent ends, which would keep every server of the package in memory.
func Cleanup(t interface{ Cleanup(func()) }, f func()) {
	t.Cleanup(func() {
		defer func() { f = nil }()
		f()
	})
}
