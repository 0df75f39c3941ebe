package transfer_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/clusterrig"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/transfer"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func pair(from, to *rig.Rig) (source, target *clusterrig.Group) {
	source, target = clusterrig.New(from), clusterrig.New(to)
	source.Answer(remoting.TransferMessages, target.Transfer.Routes()[0].Handler)
	return source, target
}

// give stores the record with which a message leaves for b.
func give(g *clusterrig.Group, body string) *message.View { return giveTimer(g, "T", body, 60_000) }

func giveTimer(g *clusterrig.Group, topic, body string, inMs int64) (v *message.View) {
	tag := transfer.Tag("b", message.Due{Ms: g.Clock.NowMillis() + inMs})
	g.Must(g.Transfer.Give(g.Context(), func() error {
		v = g.Put(message.TopicTimer, body, "REAL_TOPIC="+topic+" REAL_QID=0 __WMQ_JOB="+string(tag))
		return nil
	}))
	return v
}

func TestFlush_MovesEachMessageOnceWhateverTheTargetRefuses(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		rig.EachRefusal(t, func(r *rig.Rig) {
			source, _ := pair(rig.New(r.T), r)
			give(source, "orphan")
			r.Must(source.Topics.Deletions().Replace(&map[string]int64{"T": source.Store.LogEnd()}))
			give(source, "a")
			give(source, "b")
			r.Put("T", "earlier", "")
			r.Retry(func() error {
				if restarts {
					source, _ = pair(source.Rig, r)
				}
				return source.Transfer.Flush(t.Context(), "T")
			})
			r.Is(r.Bodies(message.TopicTimer), "[a b]")
			r.Is(r.Bodies(message.TopicParked), "[orphan]")
			r.Is(source.Transfer.InTransit(), 0)
		})
	}
}

func TestFlush_NeedsBothDisks(t *testing.T) {
	for _, failing := range []string{"source", "target", "full target"} {
		source, target := pair(rig.New(t), rig.New(t))
		give(source, "makes the files")
		source.Must(source.Transfer.Flush(t.Context(), ""))
		give(source, "m")
		source.Disk.Broken.Store(failing == "source")
		target.Disk.Broken.Store(failing == "target")
		target.Disk.Full.Store(failing == "full target")
		target.Store.CheckSpace()
		source.Says(source.Transfer.Flush(t.Context(), ""), rig.Failed)
		source.Is(source.Transfer.InTransit(), 1)
		source.Is(source.Transfer.Reach(t.Context(), "b") == nil, failing == "source")
	}
}

func TestFlush_WaitsForARecordThatMayReturn(t *testing.T) {
	source, target := pair(rig.New(t), rig.New(t))
	read, unread := give(source, "read"), give(source, "unread")
	give(source, "intact")
	for _, v := range []*message.View{unread, read} {
		damage := source.Damage(v, true)
		source.Says(source.Transfer.Flush(t.Context(), ""), "being repaired")
		source.Is(rig.Err(source.Transfer.Receivers(t.Context())) != nil, v == unread)
		source.Store.GiveUp(damage)
		source.Store.OnDamage(func() bool { return false })
		source.Is(rig.Made(source.Transfer.Receivers(t.Context())), "[b]")
	}
	source.Must(source.Transfer.Flush(t.Context(), ""))
	source.Is(target.Bodies(message.TopicTimer), "[intact]")
	source.Is(source.Logged("that is lost"), 2)
}

func TestOutbox_WaitsForAGroupUntilItIsForgotten(t *testing.T) {
	g := clusterrig.New(rig.New(t))
	g.Store.Seal(rig.ErrFailed)
	g.Says(g.Transfer.Give(t.Context(), func() error { return nil }), rig.Failed)
	g.Store.Seal(nil)
	g.Answer(remoting.TransferMessages, clusterrig.ErrDown)
	give(g, "m")
	g.Must(g.Transfer.Flush(t.Context(), "other"))
	g.Must(g.Transfer.Start())
	await.Until(t, "the failure", func() bool { return g.Transfer.Problem() != nil })
	g.Says(g.Transfer.Check(), "may be late.*1 wait for it")
	g.Is(fmt.Sprint(g.Transfer.Pinned()), "0 true")
	g.Must(g.Members.Forget(t.Context(), "b"))
	await.Until(t, "the next attempt", func() bool {
		g.Advance(500)
		return g.Transfer.Problem() == nil
	})
	g.Is(g.Bodies(message.TopicTimer), "[m m]") // the departure and the return
	g.Must(g.Transfer.Flush(t.Context(), ""))
	g.Is(g.Transfer.Sent(), 0)
	g.Answer(remoting.TransferMessages, nil)
	g.Must(g.Transfer.Reach(t.Context(), "b"))
	g.Is(g.Members.Gone("b"), false)
	g.Must(g.State.Put(logstate.Outbox, "unreadable"))
	g.Is(fmt.Sprint(g.Transfer.Pinned()), "0 true")
}

func TestSendQueue_KeepsItsTargetAndMarksOnlyWhatHasArrived(t *testing.T) {
	source, target := pair(rig.New(t), rig.New(t))
	send := func(v *message.View, group string, marking error) error {
		return source.Transfer.SendQueue(t.Context(), transfer.Queue{
			Name: "q", Handled: func([]int64) error { return marking },
			Each: func(_ int64, visit func(*message.View) error) error { return visit(v) },
		}, func() (string, error) { return group, nil })
	}
	letter := source.Put("%DLQ%G", "m", "FULL="+strings.Repeat("x", message.MaxPropertiesLength-20)) // no room for the tag
	for _, g := range []*clusterrig.Group{source, target} {
		g.Store.Seal(rig.ErrFailed)
		g.Says(send(letter, "b", nil), rig.Failed)
		g.Store.Seal(nil)
	}
	source.Is(send(letter, "c", rig.ErrFailed), rig.Failed)
	source.Must(send(letter, "c", nil))
	source.Advance(1)
	source.Says(send(source.Put("T", "m", ""), "b", nil), "cannot be moved")
	source.Says(send(source.Put(message.TopicTimer, "m", ""), "b", nil), "has not left")
	source.Says(send(source.Put("%DLQ%a.b", "m", ""), "b", nil), "illegal")
	source.Must(source.Members.Forget(t.Context(), "b"))
	source.Says(send(letter, "c", nil), "group c: no master")
	source.Damage(letter, false)
	source.Says(send(letter, "b", nil), "damaged")
	source.Is(target.Bodies("%DLQ%G"), "[m]")
	for body, want := range map[string]string{"[]": "invalid", "{}\nx": "no stream", `{"stream":"s"}` + "\nx": "record 1"} {
		target.Says(target.Ask(target.Transfer.Routes()[0].Handler, remoting.Command{Body: []byte(body)}), want)
	}
}

func TestInbox_TakesNewRecordsFromASourceThatHasLostItsLog(t *testing.T) {
	target := rig.New(t)
	for life := range int64(2) {
		source, _ := pair(rig.New(t), target)
		source.Advance(life)
		give(source, fmt.Sprint(life))
		source.Transfer.Settle(t.Context(), "T")
	}
	target.Is(target.Bodies(message.TopicTimer), "[0 1]")
}

func TestFlush_WaitsForAnUnreadablePage(t *testing.T) {
	for _, dir := range []string{"commitlog", "consumequeue/" + message.TopicTimer + "/0"} {
		source, target := pair(rig.New(t), rig.New(t))
		give(source, "m")
		file := rig.Made(source.Store.FS().Open(dir+"/00000000000000000000", 0)).Bytes()
		source.Must(unix.Mprotect(file, unix.PROT_NONE))
		err := source.Transfer.Flush(t.Context(), "")
		source.Must(unix.Mprotect(file, unix.PROT_READ|unix.PROT_WRITE))
		source.Must(source.Transfer.Flush(t.Context(), ""))
		source.Is(target.Bodies(message.TopicTimer), "[m]")
		source.Says(err, "a page cannot be read")
	}
}

func TestFlush_NeedsAReadableStateAndAConfirmedLog(t *testing.T) {
	source, target := pair(rig.New(t), rig.New(t))
	target.Must(errors.Join(target.State.Put(logstate.Inbox, "unreadable"), target.State.Put(logstate.Outbox, "unreadable")))
	give(source, "m")
	source.Says(source.Transfer.Flush(t.Context(), ""), "cannot unmarshal")
	target.Says(target.Transfer.Flush(t.Context(), ""), "cannot unmarshal")
	source.LoseSlave()
	source.Store.Put(rig.Record("T", "unconfirmed", ""), nil)
	await.Until(t, "a flush that gets the lock", func() bool {
		return strings.Contains(fmt.Sprint(source.Transfer.Flush(rig.Ended(), "")), "not confirmed")
	})
}

func TestReceivers_AreRememberedUntilTheirLatestMessageIsDue(t *testing.T) {
	g, target := pair(rig.New(t), rig.New(t))
	giveTimer(g, "%RETRY%G", "latest", 90_000)
	g.Is(rig.Made(g.Transfer.Receivers(t.Context())), "[b]")
	giveTimer(g, "missing", "last", 1000)
	var visited []string
	visit := func(v *message.View, _ message.Due) { visited = append(visited, string(v.Body)) }
	g.Transfer.EachInTransit(visit)
	g.Transfer.EachLeft(0, visit)
	g.Is(visited, "[latest last latest last]")
	g.Is(g.Transfer.InTransit(), 2)
	g.Is(g.Transfer.Moved(), true)

	g.Advance(90_000)
	g, target = pair(g.Rig, target.Rig) // a restart
	g.Must(g.Transfer.Start())
	await.Until(t, "the release of the log", func() bool { return strings.HasSuffix(fmt.Sprint(g.Transfer.Pinned()), "false") })
	for _, want := range []string{"[b] true", "[] false"} {
		g.Is(fmt.Sprint(rig.Made(g.Transfer.Receivers(t.Context())), g.Transfer.Moved()), want)
		g.Advance(1)
	}
	visited = nil
	g.Transfer.EachLeft(0, visit)
	g.Is(visited, "[latest last]")
	g.Is(target.Topics.GetString("%RETRY%G").Perm, 6)
	g.Is(target.Topics.GetString("missing"), nil)
}

func TestInbox_FindsHowFarAnUnfinishedBatchGot(t *testing.T) {
	source, target := pair(rig.New(t), rig.New(t))
	target.Must(target.State.Put(logstate.Inbox, map[string]string{"receiving": "a " + message.TopicTimer + " b"}))
	for batch, body := range []string{"arrived", "missing"} { // the second tag is of another batch
		v := give(source, body)
		target.Put("T", body, fmt.Sprintf("__WMQ_JOB=from:%d:%d:%d", batch, v.CommitLogOffset, v.StoreTimestamp))
	}
	source.Must(source.Transfer.Flush(t.Context(), ""))
	target.Is(target.Bodies(message.TopicTimer), "[missing]")
}

func TestSendQueue_MovesALongQueueInBatchesWithoutTracesOfItsStore(t *testing.T) {
	source, target := pair(rig.New(t), rig.New(t))
	for range 6 {
		rec := rig.Record(message.TopicParked, strings.Repeat("x", 450<<10), "KEYS=k __WMQ_JOB=j __WMQ_SRC=s "+park.PropertyCarried+"=c")
		rec.SysFlag = message.SysFlagCommit
		source.Store.Put(rec, nil)
	}
	var batches []int
	q := transfer.Queue{Name: "q", Handled: func(offsets []int64) error {
		batches = append(batches, len(offsets))
		return nil
	}, Each: func(from int64, visit func(*message.View) error) error {
		return rig.Err(source.Store.Walk(source.Queue(message.TopicParked), from, clock.Never, visit))
	}}
	source.Is(source.Transfer.SendQueue(t.Context(), q, func() (string, error) { return "", rig.ErrFailed }), rig.Failed)
	source.Must(source.Transfer.SendQueue(t.Context(), q, func() (string, error) { return "b", nil }))
	source.Is(batches, "[5 1]")
	source.Is(source.Transfer.Sent(), 6)
	q.Each = func(int64, func(*message.View) error) error { return nil }
	source.Must(source.Transfer.SendQueue(t.Context(), q, nil))
	first, _ := target.Queue(message.TopicParked).Unit(0)
	target.Is(target.At(first.CommitLogOffset).SysFlag, 0)
	target.Is(target.At(first.CommitLogOffset).Properties, rig.Props("KEYS=k __WMQ_JOB=from:0:0:1900000000000"))
}

func TestRows_CostTheSameAmongManyAndGoWithTheirTopic(t *testing.T) {
	source, target := pair(rig.New(t), rig.New(t))
	logged := func() int64 { return source.Store.LogEnd() + target.Store.LogEnd() }
	drain := func(letter *message.View, name string) {
		source.Must(source.Transfer.SendQueue(t.Context(), transfer.Queue{
			Name: name, Handled: func([]int64) error { return nil },
			Each: func(_ int64, visit func(*message.View) error) error { return visit(letter) },
		}, func() (string, error) { return "b", nil }))
	}
	const topic, many = "%DLQ%tenant-reminders", 2000
	letter := source.Put(topic, "m", "")
	var costs []int64
	for n := range many {
		before := logged()
		source.Must(source.Members.Update(t.Context(), fmt.Sprint("tenant-reminders", n), []string{"b"}, nil))
		drain(letter, fmt.Sprintf("%s@%d", topic, n))
		costs = append(costs, logged()-before)
	}
	source.Is(costs[many-1] <= 2*costs[many/10], true)

	source, target = pair(source.Rig, target.Rig) // a kill
	drain(letter, fmt.Sprintf("%s@%d", topic, many-1))
	target.Is(target.Queue(topic).Max(), many)
	for value, g := range map[logstate.Name]*clusterrig.Group{logstate.Outbox: source, logstate.Inbox: target} {
		before := logged()
		g.Must(errors.Join(rig.Err(g.Topics.Delete(topic)), g.Transfer.Start()))
		await.Until(t, "the removal of the rows", func() bool {
			var state struct{ Targets, Streams map[string]any }
			g.Must(g.State.Peek(value, &state))
			return len(state.Targets)+len(state.Streams) == 0
		})
		g.Is(logged()-before < 50*many, true) // one record names all rows
	}
}

func TestFlush_ServesEachGroupInSeveralBatches(t *testing.T) {
	g, target := pair(rig.New(t), rig.New(t))
	for range 6 {
		give(g, strings.Repeat("x", 450<<10))
	}
	g.Put(message.TopicTimer, "m", "REAL_TOPIC=T REAL_QID=0 __WMQ_JOB="+string(transfer.Tag("down", message.Due{Ms: 2e12})))
	g.Is(len(rig.Made(g.Transfer.Receivers(t.Context()))), 2)
	visited := 0
	g.Transfer.EachInTransit(func(*message.View, message.Due) { visited++ })
	g.Is(visited, 7)
	g.Is(g.Transfer.InTransit(), 7)
	g.Says(g.Transfer.Flush(t.Context(), ""), "group down.*1 wait for it")
	g.Is(target.Queue(message.TopicTimer).Max(), 6)
}

func TestDeleteTopic_DropsOnlyTheRowsOfMissingDeadLetters(t *testing.T) {
	g := clusterrig.New(rig.New(t))
	g.Topic("%DLQ%G")
	g.Must(g.State.Put(logstate.Inbox, logstate.Rows{"streams": logstate.Rows{"b %DLQ%G@0 a": 0, "b %DLQ%H@0 a": 0}}))
	g.Must(g.State.Put(logstate.Outbox, logstate.Rows{"targets": rig.Edits("parked=b", "%DLQ%G@0=b", "%DLQ%H@0=b")}))
	g.Must(g.Transfer.Start())
	for _, want := range []string{"map[%DLQ%G@0:b parked:b]", "map[parked:b]"} {
		await.Until(t, want, func() bool {
			var state struct{ Targets map[string]string }
			g.Must(g.State.Peek(logstate.Outbox, &state))
			return fmt.Sprint(state.Targets) == want
		})
		rig.Made(g.Topics.Delete("%DLQ%G"))
		g.Transfer.DeleteTopic("%DLQ%G")
	}
	g.Says(g.Transfer.Problem(), "cannot unmarshal") // of the inbox
}
