package broker_test

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/broker/registration"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/namesrv"
	"github.com/wheelmq/wheelmq/remoting"
)

// A year is a broker with a store on disk and the default retention, registered with a separate name server. Both of the broker's
// clocks are virtual, so that the state of connections ages like that of messages.
type year struct {
	*lab
	names        *namesrv.Server
	namesAddr    string
	registration *registration.Service
	shop         *producer
	apps         map[string]*application

	warnings                                          map[string]string // the first of each kind, group and topic
	sent, consumed, failures, jobs, samples, restarts int
}

func newYear(t *testing.T) *year {
	y := &year{lab: newLab(t), apps: make(map[string]*application), warnings: make(map[string]string)}
	midnight := startMs - startMs%day.Milliseconds()
	y.disk, y.expires, y.wireClock = nil, true, clock.NewVirtual(midnight)
	c := y.config
	c.StorePathRootDir = fixture.MemoryDir(t)
	c.MappedFileSizeCommitLog, c.MaxMessageSize, c.MappedFileSizeConsumeQueue = 256<<10, 20_000, 4000
	c.MessageIndexEnable, c.MaxIndexNum, c.MaxHashSlotNum = true, 1000, 100
	c.TimerMaxDelaySec = int64(60 * day / time.Second)
	c.ChannelExpiredTimeout = day.Milliseconds() // heartbeats come only as often as the clocks move

	y.names = namesrv.New(namesrv.Options{WireClock: clock.NewVirtual(midnight), Log: y.log, Differences: require.Value(difference.NewSet(""))(t)})
	routes := y.names.Routes()
	y.namesAddr = rig.Listen(t, func(ex *remoting.Exchange) error {
		ex.Conn = &wireConn{id: 1}
		return routes[slices.IndexFunc(routes, func(r remoting.Route) bool { return r.Code == ex.Req.Code })].Handler(ex)
	})
	y.startBroker(midnight)
	rig.Cleanup(t, func() {
		y.stopBroker()
		assert.NoError(t, y.names.Close())
	})
	return y
}

func (y *year) startBroker(at int64) {
	y.open(at)
	require.NoError(y.t, y.broker.StopService("history"))  // pass takes the samples
	require.NoError(y.t, y.broker.StopService("watchdog")) // it would take a jump of the wire clock for a hang
	y.registration = registration.New(registration.Options{
		NameServers: []string{y.namesAddr}, Topics: y.broker.Topics(), FixedAddress: true, BrokerPermission: func() int32 { return 6 },
		Identity:  remoting.BrokerIdentity{BrokerName: y.config.BrokerName, BrokerAddr: "127.0.0.1:10911", ClusterName: y.config.BrokerClusterName},
		WireClock: clock.NewVirtual(at), Log: y.log,
	})
	y.registration.Start()
	y.shop = y.produce("shop")
	for _, a := range y.apps {
		a.reconnect()
	}
}

func (y *year) stopBroker() {
	require.NoError(y.t, y.registration.Close(context.Background()))
	y.close()
}

func (y *year) restartBroker() {
	y.stopBroker()
	y.startBroker(0)
	y.restarts++
	y.check()
}

// launch creates a consumer group and starts its members.
func (y *year) launch(a *application, members int, attributes ...string) *application {
	a.y, a.owed, a.running = y, make(map[string]bool), make(map[int32]job)
	y.mustEditGroup(a.group, attributes...)
	y.apps[a.group] = a
	for range members {
		a.startInstance()
	}
	return a
}

// retire stops an application for good, and deletes its group.
func (y *year) retire(group string, cleanOffset bool) {
	y.apps[group].stop()
	require.Equal(y.t, len(y.apps[group].owed), 0, "messages that %s never got", group)
	delete(y.apps, group)
	y.removeGroup(group, cleanOffset)
}

// deleteTopic does what an admin tool does.
func (y *year) deleteTopic(name string) {
	y.awaitRoutes()
	y.removeTopic(name)
	y.names.DeleteLocalTopic(name, y.config.BrokerClusterName)
}

// owe returns a new message's body, which each application that reads the topic has to process.
func (y *year) owe(topic, kind string) string {
	y.sent++
	id := fmt.Sprint(kind, y.sent)
	for _, a := range y.apps {
		if slices.Contains(a.topics, topic) {
			a.owed[id] = true
		}
	}
	return id + " " + strings.Repeat("x", 500)
}

func (y *year) publish(topic, kind string, properties ...string) {
	body := y.owe(topic, kind)
	y.sendTo(topic, int32(y.sent%yearQueues), body, append(properties, "KEYS", fmt.Sprint(y.sent))...)
}

// pass moves both clocks. The applications then consume, and the broker takes a sample and is asked for its findings. The quiet
// hours pass in one step, in which a real broker would have seen nothing, so a sample spans at most a minute.
func (y *year) pass(d time.Duration) {
	ctx, cancel := await.Context() // lab.advance keeps its context until the test ends, which would count as a leak
	defer cancel()
	require.Value(y.broker.VirtualTime().Advance(ctx, d))(y.t)
	y.turnWireClock(d.Milliseconds())
	y.consume()
	y.broker.SampleHistory(min(d, time.Minute).Milliseconds())
	y.check()
}

// save turns the wire clock while it waits. A periodic save that is in progress sleeps on that clock, and holds the lock.
func (y *year) save() {
	done := make(chan error, 1)
	go func() { done <- y.broker.Save() }()
	for {
		select {
		case err := <-done:
			require.NoError(y.t, err)
			return
		case <-time.After(10 * time.Millisecond):
			y.turnWireClock(10)
		}
	}
}

func (y *year) consume() {
	for _, group := range slices.Sorted(maps.Keys(y.apps)) {
		y.apps[group].consume()
	}
}

func (y *year) beat() {
	y.shop.join("shop")
	for _, a := range y.apps {
		for _, m := range a.members {
			a.beat(m)
		}
	}
}

func (y *year) check() {
	y.samples++
	y.broker.Forecast()
	note := func(key, text string) {
		if y.warnings[key] == "" {
			y.warnings[key] = time.UnixMilli(y.broker.NowMillis()).Format(time.DateTime) + ": " + text
		}
	}
	for _, f := range y.broker.Findings() {
		if f.Severity != finding.Note {
			note(fmt.Sprint(f.Kind, " ", strings.TrimRight(f.Group, "0123456789"), " ", strings.TrimRight(f.Topic, "0123456789")), f.Text())
		}
	}
	for part, result := range y.health.Report().Parts {
		if result.State != health.Up {
			note(part, result.Reason)
		}
	}
}

// awaitRetention waits, in the hour of deletion, until the broker has deleted the expired log files by itself.
func (y *year) awaitRetention() {
	s := y.broker.Store()
	await.Until(y.t, "retention", func() bool {
		y.save()
		s.SetRetention(s.Retention()) // starts a round, which the wire clock would do
		age, ok := s.FileAge(s.MinCommitLogOffset())
		return !ok || age < s.Retention().ReservedMs || s.Stats().Pinned != nil
	})
	y.check()
}

// awaitRoutes waits until the name server has exactly the broker's topics, and returns their number.
func (y *year) awaitRoutes() int {
	var want []string
	await.Until(y.t, "the name server lists the broker's topics and no others", func() bool {
		want = slices.Sorted(maps.Keys(y.broker.Topics().Wrapper().TopicConfigTable))
		var got remoting.TopicList
		for _, r := range y.names.Routes() {
			if ex := rig.Exchange(remoting.Command{}); r.Code == remoting.GetAllTopicListFromNameserver {
				require.NoError(y.t, r.Handler(ex))
				got = require.JSON[remoting.TopicList](y.t, ex.Reply.Body)
			}
		}
		return slices.Equal(got.TopicList, want)
	})
	return len(want)
}

// figures measures what must level off. Each directory of the store has its number of files and its size.
func (y *year) figures() map[string]int64 {
	y.save()
	figures := map[string]int64{"routes": int64(y.awaitRoutes()), "goroutines": int64(runtime.NumGoroutine())}
	for _, family := range require.Value(y.metrics.(prometheus.Gatherer).Gather())(y.t) {
		figures["metric series"] += int64(len(family.GetMetric()))
	}
	root := y.config.StorePathRootDir
	// The services go on replacing files meanwhile, so one that has vanished is no error.
	require.NoError(y.t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return nil
		}
		dir, _, _ := strings.Cut(filepath.ToSlash(path[len(root)+1:]), "/")
		figures["files in "+dir]++
		// The timers' files are large and sparse, so one more of them would look like growth.
		if info, err := entry.Info(); err == nil && !entry.IsDir() && dir != "timer" {
			figures["bytes in "+dir] += info.Size()
		}
		return nil
	}))
	for group := range y.apps {
		y.broker.InFlight().DeleteGroup(group) // only a test server has this tracker, which remembers every pop that timed out
	}
	var memory runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&memory)
	figures["bytes of heap"] = int64(memory.HeapAlloc)
	return figures
}
