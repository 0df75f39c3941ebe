package broker_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// keyModel knows every send that has taken a key, and which of them the log still has.
type keyModel struct {
	*lab
	pair     *pair
	now      int64
	windowMs int64
	takings  []*taking
	sent     int
}

type taking struct {
	key, id           string
	takenMs, windowMs int64
	answer            *remoting.Command
	offset            int64
	half              bool
	rolledBack        bool
}

func TestDedup_FollowsItsModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := &keyModel{now: startMs, windowMs: (10 * time.Minute).Milliseconds()}
		m.pair = &pair{t: t, master: newLab(rt), slave: newLab(rt)}
		m.pair.slave.standby = true
		flush := rapid.SampledFrom([]string{"ASYNC_FLUSH", "SYNC_FLUSH"}).Draw(rt, "flush")
		for _, l := range []*lab{m.pair.master, m.pair.slave} {
			l.grouped, l.config.FlushDiskType = true, flush
			l.config.MaxMessageSize, l.config.MappedFileSizeCommitLog, l.config.MappedFileSizeConsumeQueue = 4<<10, 128<<10, 2000
			l.open(startMs)
			defer l.close()
		}
		m.lab = m.pair.master
		m.setAttributes("")
		m.share()
		rt.Repeat(map[string]func(*rapid.T){
			"send": m.send, "send again": m.send, "send once more": m.send, "transaction": m.transact, "batch": m.batch,
			"step": m.step, "window": m.setWindow, "power cut": m.cutPower,
			"save":              func(*rapid.T) { require.NoError(m.pair.t, m.broker.Save()) },
			"ship":              func(*rapid.T) { m.share() },
			"restart":           func(*rapid.T) { m.restart(); m.resume() },
			"kill":              func(*rapid.T) { m.kill(); m.resume() },
			"failover":          func(*rapid.T) { m.lab = m.pair.failover(); m.resume() },
			"restart the slave": func(*rapid.T) { m.pair.slave.restart() },
		})
	})
}

// share gives the slave all of the log, which no power cut can then take from the master.
func (m *keyModel) share() {
	require.NoError(m.pair.t, m.broker.FlushRecords())
	require.NoError(m.pair.t, m.broker.Store().Flush())
	m.pair.ship()
	m.pair.slave.broker.ApplyChanges()
}

func drawKey(rt *rapid.T) string { return fmt.Sprint("k", rapid.IntRange(0, 3).Draw(rt, "key")) }

// holder returns the send that has a key now, or nil.
func (m *keyModel) holder(key string) *taking {
	for _, t := range slices.Backward(m.takings) {
		if t.key != key {
			continue
		}
		if t.rolledBack || m.now >= t.takenMs+min(t.windowMs, m.windowMs) {
			return nil
		}
		return t
	}
	return nil
}

// judge compares an answer with the model. It returns nil for a duplicate.
func (m *keyModel) judge(key, id string, reply *remoting.Command) *taking {
	m.t.Helper()
	if first := m.holder(key); first != nil {
		m.wantDuplicate(reply, first.answer)
		return nil
	}
	t := &taking{key: key, id: id, takenMs: m.now, windowMs: m.windowMs, answer: m.wantNew(reply)}
	_, t.offset, _ = message.ParseOffsetID(fieldIn(reply, "msgId"))
	m.takings = append(m.takings, t)
	return t
}

func (m *keyModel) nextBody() string {
	m.sent++
	return fmt.Sprint("m", m.sent)
}

func (m *keyModel) send(rt *rapid.T) {
	key, body := drawKey(rt), m.nextBody()
	kind := rapid.SampledFrom(slices.Sorted(maps.Keys(keyedKinds))).Draw(rt, "kind")
	m.judge(key, idOf(body), m.offer("T", body, append([]string{dedupKey, key}, keyedKinds[kind]...)...))
}

func (m *keyModel) batch(rt *rapid.T) {
	key, body := drawKey(rt), m.nextBody()
	m.judge(key, idOf(body), m.offerBatch(body+":"+key))
}

func (m *keyModel) transact(rt *rapid.T) {
	key, id := drawKey(rt), idOf(m.nextBody())
	p := m.connect("P", 1)
	t := m.judge(key, id, p.trySend("T", id, dedupKey, key))
	if t != nil {
		t.half, t.rolledBack = true, rapid.Bool().Draw(rt, "rolled back")
		m.end(t)
	}
}

func (m *keyModel) end(t *taking) {
	p := m.connect("P", 1)
	if t.rolledBack {
		p.rollback(p.sent(t.answer, t.id))
	} else {
		p.commit(p.sent(t.answer, t.id))
	}
}

// step moves the clock, often to the end of a key's window or just before it.
func (m *keyModel) step(rt *rapid.T) {
	ms := rapid.Int64Range(1, 200_000).Draw(rt, "ms")
	if t := m.holder(drawKey(rt)); t != nil {
		ms = t.takenMs + min(t.windowMs, m.windowMs) - m.now - ms%2
	}
	m.now += ms
	m.advance(time.Duration(ms) * time.Millisecond)
}

// setWindow only shortens it, since a longer one may or may not find the keys that the shorter one had ended.
func (m *keyModel) setWindow(*rapid.T) {
	m.windowMs = max(1000, m.windowMs/2)
	m.setAttributes(fmt.Sprintf("+dedup.window=%dms", m.windowMs))
	m.share()
}

func (m *keyModel) cutPower(rt *rapid.T) {
	if raced {
		return
	}
	disk := m.disk.PowerCut(rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0)))
	m.close()
	m.disk = disk
	m.open(0)
	taken := len(m.takings)
	m.resume()
	if len(m.takings) < taken && m.config.FlushDiskType == "SYNC_FLUSH" {
		rt.Fatal("a durable message is lost")
	}
}

// resume forgets the sends that the log has lost, and repeats the ends of transactions as a check would.
func (m *keyModel) resume() {
	left := make(map[int64]string)
	require.NoError(m.pair.t, m.broker.EachRecord(func(v *message.View) error {
		id, _ := message.PropertyGet(v.Properties, message.PropertyUniqKey)
		left[v.CommitLogOffset] = string(id)
		return nil
	}))
	m.takings = slices.DeleteFunc(m.takings, func(t *taking) bool { return left[t.offset] != t.id })
	m.advance(time.Duration(m.now-m.broker.NowMillis()) * time.Millisecond)
	for _, t := range m.takings {
		if t.half {
			m.end(t)
		}
	}
}
