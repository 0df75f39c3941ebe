package explorer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/messageline"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

var topicAttributes = map[string]map[string]string{
	"":              {"dedup.window": ms(dedupWindow)},
	"LITE":          {"message.type": "LITE"},
	"message.ttl":   {"message.ttl": ms(topicTTL)},
	"dedup.retries": {"dedup.retries": "true"},
	"reserve.time":  {"reserve.time": ms(reserveTime)},
	"short-log":     {"reserve.time": "90d"},
}

// attributesOf includes those under "".
func attributesOf(t traits, byTrait map[string]map[string]string) map[string]string {
	all := make(map[string]string)
	for _, trait := range append(traits{""}, t...) {
		maps.Copy(all, byTrait[trait])
	}
	return all
}

func (w *world) putTopic(name string) {
	result(w.admin.PutTopicWith(w.ctx, name, int32(w.queues), attributesOf(w.setup, topicAttributes)))
	w.awaitRoute(name)
}

func (w *world) awaitRoute(name string) {
	conn := result(client.Dial(w.ctx, w.nameServer.NameServerAddr()))
	defer conn.Close()
	header := new(remoting.ExtWriter)
	header.String("topic", name)
	for i, s := range w.masters {
		perm := 6
		if i == 0 && w.draining {
			perm = 4
		}
		want := fmt.Appendf(nil, `"brokerName":%q,"perm":%d,"readQueueNums":%d`, s.name, perm, w.queues)
		w.eventually("the route follows the brokers", func() error {
			answer := result(conn.Exchange(w.ctx, remoting.GetRouteInfoByTopic, header, nil))
			return errorUnless(bytes.Contains(answer.Body, want), "%s lacks %s", answer.Body, want)
		})
	}
}

// lateStarters returns the groups that must read a new queue at once: a gRPC group without an offset may start at the end.
func (w *world) lateStarters() []*group {
	late := lists.Where(w.groups, func(g *group) bool { return g.has("grpc") && g.reads() })
	need(!slices.ContainsFunc(late, func(g *group) bool { return g.pace != "" }))
	return late
}

func makeTopicAnew(w *world) {
	late := w.lateStarters()
	w.bringKeysHome()
	w.tell("delete the topic and create it again")
	w.must(w.admin.DeleteTopic(w.ctx, topic))
	w.totalsLost = true
	w.deleteTopic()
	maps.DeleteFunc(w.commits, func(p position, _ string) bool { return p.topic == topic })
	w.putTopic(topic)
	for _, g := range late {
		w.consume(g, false)
	}
}

// resize takes the topic's second queue away, or gives it back.
func resize(w *world) {
	// The model does not know the queue of a retry that a lane has handed over.
	unplaced := func(b *debt) bool { return b.handed && b.unfinished() && b.place.broker == "" }
	need(w.queues == 1 || !slices.ContainsFunc(w.debts, unplaced))
	// The server chooses the queue of a copy only once the lane's ordered consumer has let go, and the model does so at the close.
	need(!slices.ContainsFunc(w.debts, func(b *debt) bool { return b.handed && b.state == ready && w.blocked(b) }))
	late := w.lateStarters()
	for _, b := range w.debts {
		received := func(other *debt) bool {
			return other.entry == b.entry && other.state != ready && other.group.base == nil
		}
		b.passed = !w.hasBegun(b.group, b.place) && slices.ContainsFunc(w.debts, received)
	}
	w.queues = 3 - w.queues
	w.routes++
	w.tell("give the topic %d queues", w.queues)
	w.putTopic(topic)
	for _, g := range late {
		w.consume(g, false)
	}
}

func purge(w *world) {
	need(len(w.stored()) > 0)
	w.tell("purge the topic")
	w.post("/admin/purge?topic="+topic, "", nil)
	w.remove(w.now + 1)
}

// expireLog must change nothing, because the topic outlives the log. Retries, dead letters and light queues would not.
func expireLog(w *world) {
	need(w.setup.has("short-log") && w.logExpiredAt == 0 && !w.draining && len(w.with(half)) == 0)
	need(!slices.ContainsFunc(w.debts, func(b *debt) bool { return b.state != done && (b.retry || b.group.has("light")) }))
	w.tell("fill the log file of broker-a, advance by 2h, and delete the expired files")
	first := w.masters[0].Control()
	w.must(w.admin.CreateTopic(w.ctx, "ballast", 1, ""))
	for range 6 {
		w.offer(&message{body: strings.Repeat("x", 180_000), broker: "broker-a"}, "ballast", nil)
	}
	w.pass(2 * hour)
	first.Broker().Store().DeleteExpired()
	w.logExpiredAt, w.jobs = w.now, nil
}

// exportAndImport copies the topic to a new one. The groups must get nothing from that.
func exportAndImport(w *world) {
	need(w.queues == 2)
	stored, waiting := w.stored(), lists.Where(w.running(), func(m *message) bool { return !m.orphaned && !m.has("series") })
	w.bringKeysHome()
	target := fmt.Sprint("copy", w.step.number)
	w.tell("export the topic, and import it as %s", target)
	w.putTopic(target)
	for i, line := range w.export() {
		w.importLine(line, target, fmt.Sprint(target, "-", i))
	}
	want := lists.Map(stored, func(e *entry) string { return e.body })
	for _, m := range waiting {
		want = append(want, dueText(m.body, m.due))
	}
	w.eventually("an import has each message of the export", func() (all error) {
		var got []string
		for _, s := range w.masters {
			list, err := s.Control().Messages(target)
			all = errors.Join(all, err)
			for _, m := range list {
				got = append(got, string(m.Body))
			}
			for _, p := range w.pendingAt(s, target) {
				got = append(got, dueText(string(p.Body), p.DueMs))
			}
		}
		return errors.Join(all, differ(got, want))
	})
}

// export leaves out series, and the timers that the commands skip.
func (w *world) export() (lines []messageline.Line) {
	w.must(w.admin.All(w.ctx, &admin.Tail{Topic: topic, QueueID: -1, Filter: admin.Filter{Once: true}}, noProgress, func(m *admin.Message) error {
		lines = append(lines, messageline.Of(m))
		return nil
	}))
	var page control.PendingPage
	w.must(w.ask("GET", "/admin/pending?limit=1000&topic="+topic, "", &page))
	for _, p := range page.Pending {
		if p.Orphaned == "" && p.Properties["WMQ_TIMER_PAUSED"] == "" && messageline.SeriesKey(&p) == "" {
			lines = append(lines, messageline.OfPending(&p, nil)...)
		}
	}
	return lines
}

func (w *world) importLine(line messageline.Line, target, id string) {
	line = result(messageline.Parse(result(json.Marshal(line))))
	line.Redirect(target)
	m := line.ToSend()
	properties := fields{"UNIQ_KEY": id, "TAGS": m.Tags}
	for name, value := range m.Properties {
		properties[name] = value
	}
	if m.DeliverMs > 0 {
		properties["TIMER_DELIVER_MS"] = m.DeliverMs
	}
	w.offer(&message{body: string(m.Body), broker: w.front.name}, target, properties)
}
