package broker_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// A model of one group predicts what every pop may and must get, over random histories.
func TestLite_Model(t *testing.T) {
	t.Parallel()
	for seed := range uint64(fixture.Size(24, 12)) {
		mode := []string{"lite.sub.model=Shared", exclusive, wildcard}[seed%3]
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &liteModel{lab: liteLab(t, mode), random: rand.New(rand.NewPCG(seed, 0)), mode: mode, topics: make(map[string]*modelTopic)}
			defer func() {
				if t.Failed() {
					t.Log(strings.Join(m.history, "; "))
				}
			}()
			m.run(600)
		})
	}
}

type liteModel struct {
	*lab
	random  *rand.Rand
	mode    string
	topics  map[string]*modelTopic
	clients []*modelClient
	popped  []liteMessage // the recent ones, many of them stale
	history []string
}

type modelClient struct {
	*liteClient
	set map[string]bool // false: it was evicted
}

type modelTopic struct {
	born        int
	offset, end int64
	delivered   map[int64]*modelDelivery // from the offset on
	holder      *modelClient
	logStart    int64
}

type modelDelivery struct {
	popTime, visibleAt int64
	times              int
	counts, acked      bool
}

func (m *liteModel) note(words ...any) {
	m.history = append(m.history, strings.TrimSpace(fmt.Sprintln(words...)))
}

func (m *liteModel) run(steps int) {
	names := liteNames(4)
	for _, lite := range names {
		m.topics[lite] = &modelTopic{delivered: make(map[int64]*modelDelivery)}
	}
	for _, id := range []string{"x", "y", "z"} {
		m.clients = append(m.clients, &modelClient{m.liteClient("G", id), make(map[string]bool)})
	}
	for range steps {
		c, lite := m.clients[m.random.IntN(len(m.clients))], names[m.random.IntN(len(names))]
		switch dice := m.random.IntN(100); {
		case dice < 25:
			m.sendOne(lite)
		case dice < 45:
			m.popAndCheck(c, 1+m.random.Int32N(6))
		case dice < 70:
			m.answerOne(c, dice >= 65)
		case dice < 80:
			d := time.Duration(m.random.IntN(4)) * 20 * time.Second
			m.note("advance", d)
			m.advance(d)
		case dice < 98:
			m.changeSet(c, lite, names)
		default:
			m.note("delete", lite)
			m.removeTopic(lightname.OfLite("T", lite))
			m.topics[lite] = &modelTopic{
				born: m.topics[lite].born + 1, delivered: make(map[int64]*modelDelivery), logStart: m.broker.Store().LogEnd(),
			}
		}
	}
}

func (m *liteModel) sendOne(lite string) {
	topic := m.topics[lite]
	m.note("send", lite, topic.end)
	m.sendLite(fmt.Sprintf("%s.%d.%d", lite, topic.born, topic.end))
	topic.end++
}

func (m *liteModel) changeSet(c *modelClient, lite string, names []string) {
	dice := m.random.IntN(10)
	m.note("change", c.id, lite, dice)
	switch {
	case dice == 0:
		c.change(remoting.LiteCompleteRemove)
		clear(c.set)
		for _, topic := range m.topics {
			for _, d := range topic.delivered {
				if topic.holder == c {
					d.visibleAt = 0
				}
			}
		}
	case m.mode == wildcard:
	case dice < 3:
		c.change(remoting.LitePartialRemove, lite)
		delete(c.set, lite)
	case dice < 5:
		set := slices.DeleteFunc(slices.Clone(names), func(string) bool { return m.random.IntN(2) == 0 })
		m.note("complete", set)
		c.complete(set...)
		maps.DeleteFunc(c.set, func(name string, _ bool) bool { return !slices.Contains(set, name) })
		for _, name := range set {
			if _, has := c.set[name]; !has {
				c.set[name] = m.mode != exclusive || !slices.ContainsFunc(m.clients, func(o *modelClient) bool { return o.set[name] })
			}
		}
	default:
		m.addOne(c, lite, dice == 9)
	}
	for _, other := range m.clients {
		other.lost()
	}
}

func (m *liteModel) addOne(c *modelClient, lite string, moves bool) {
	change := remoting.LiteSubscription{Action: remoting.LitePartialAdd, LiteTopicSet: []string{lite}}
	if topic := m.topics[lite]; moves {
		topic.offset = m.random.Int64N(topic.end + 1)
		clear(topic.delivered)
		change.OffsetOption = &remoting.LiteOffsetOption{Type: remoting.LiteOffsetAt, Value: topic.offset}
		m.advance(time.Millisecond) // the next pop time is a new one
	}
	require.Equal(m.t, c.tryChange(change), remoting.Success)
	for _, other := range m.clients {
		if other.set[lite] && m.mode == exclusive {
			other.set[lite] = false
		}
	}
	c.set[lite] = true
}

// next returns the messages that a pop would get from a lite topic, as liteMessages prints them.
func (m *liteModel) next(c *modelClient, lite string) (list liteMessages) {
	topic := m.topics[lite]
	if !c.set[lite] && m.mode != wildcard {
		return nil
	}
	for at := topic.offset; at < min(topic.end, topic.offset+32); at++ {
		next := liteMessage{body: fmt.Sprintf("%s.%d.%d", lite, topic.born, at)}
		switch d := topic.delivered[at]; {
		case d == nil:
		case d.acked:
			continue
		case d.visibleAt > m.broker.NowMillis():
			return nil
		case d.counts:
			next.times = d.times + 1
		default:
			next.times = d.times
		}
		list = append(list, next)
	}
	return list
}

func (m *liteModel) popAndCheck(c *modelClient, most int32) {
	if m.mode == wildcard {
		c.complete()
		m.settle() // the sweep
	}
	list := c.popLite(most)
	m.note("pop", c.id, most, list)
	m.popped = append(m.popped[max(0, len(m.popped)-8):], list...)
	for rest := list; len(rest) > 0; {
		topic, want := m.topics[rest[0].lite], m.next(c, rest[0].lite)
		if len(list) == int(most) {
			want = want[:min(len(want), len(rest))]
		}
		require.NotEqual(m.t, len(want), 0)
		require.AtMost(m.t, len(want), len(rest))
		m.same(rest[:len(want)].String(), want.String())
		topic.holder = c
		for _, got := range rest[:len(want)] {
			topic.delivered[got.offset] = &modelDelivery{popTime: got.popTime, visibleAt: got.popTime + 60_000, times: got.times, counts: true}
		}
		rest = rest[len(want):]
	}
	for lite := range m.topics {
		left := m.next(c, lite)
		require.False(m.t, len(list) < int(most) && len(left) > 0, "%q stay behind", left)
	}
}

// answerOne acknowledges or hides a message that some client has popped.
func (m *liteModel) answerOne(c *modelClient, hides bool) {
	if len(m.popped) == 0 {
		return
	}
	got := m.popped[m.random.IntN(len(m.popped))]
	topic := m.topics[got.lite]
	d := topic.delivered[got.offset]
	valid := d != nil && !d.acked && d.popTime == got.popTime && got.logOffset >= topic.logStart
	m.note("answer", got.body, got.popTime, hides, valid)
	if !valid {
		c.tryAck(got) // whatever the code, it changes nothing
		return
	}
	if hides {
		m.hideOne(c, got, topic)
		return
	}
	c.ack(got)
	d.acked = true
	for topic.delivered[topic.offset] != nil && topic.delivered[topic.offset].acked {
		delete(topic.delivered, topic.offset)
		topic.offset++
	}
}

func (m *liteModel) hideOne(c *modelClient, got liteMessage, topic *modelTopic) {
	pause, suspend := time.Duration(m.random.IntN(3))*30*time.Second, m.random.IntN(2) == 0
	m.note(pause, suspend)
	if len(m.next(&modelClient{set: map[string]bool{got.lite: true}}, got.lite)) > 0 {
		topic.holder = nil // the batch had ended
	}
	c.hide(got, pause, suspend)
	for at, d := range topic.delivered {
		if at == got.offset || suspend {
			d.visibleAt = m.broker.NowMillis() + pause.Milliseconds()
		}
		if suspend && d.popTime == got.popTime {
			d.counts = false
		}
	}
}
