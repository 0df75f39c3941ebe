package archive

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

var runs = flag.Int("runs", 0, "seeded runs of TestArchive_RestoresEveryTime; 0: by -short")

// A model plays the life of a broker group, and remembers what the bucket has acknowledged at which time.
type model struct {
	*lab
	master   *server
	replaced []*server // masters that do not know of their successor yet
	states   map[int64][]string
}

var modelEvents = map[string]func(*model){
	"send": func(m *model) { m.master.send(1 + m.rand.IntN(40)) },
	"wait": func(m *model) { time.Sleep(time.Duration(m.rand.IntN(12_000)) * time.Millisecond) },
	"hours": func(m *model) {
		m.pass(m.rand.Int64N(3 * snapshotMs))
		time.Sleep(time.Duration(m.rand.IntN(5000)) * time.Millisecond)
	},
	"kill": func(m *model) { m.master.kill(); m.start(m.master) },
	"stop": func(m *model) { m.master.stop(); m.start(m.master) },
	"failover": func(m *model) {
		end := m.master.store.LogEnd()
		if m.rand.IntN(2) == 0 { // the slave is behind
			m.master.send(3)
			m.mark()
		}
		m.replaced, m.master = append(m.replaced, m.master), m.master.promoteCopy(end)
		m.mark()
	},
	"replaced master sends": func(m *model) {
		for _, s := range m.replaced {
			s.send(2)
		}
	},
	"lost disk": func(m *model) {
		m.master.kill()
		next := m.newServer()
		require.NoError(m, next.prepare(true))
		m.start(next)
		times := slices.Sorted(maps.Keys(m.states))
		acknowledged := m.states[times[len(times)-1]]
		require.EqualSlices(m, next.content()[:len(acknowledged)-1], acknowledged[:len(acknowledged)-1])
		m.mark()
	},
	"rewind": func(m *model) {
		at := m.someTime()
		next := m.restored(at)
		m.master.kill()
		require.NoError(m, next.prepare(false))
		m.start(next)
		require.EqualSlices(m, next.content(), m.states[at])
		m.mark()
	},
	"rival": func(m *model) {
		rival := m.newServer()
		if rival.start() == nil { // the bucket did not answer in time
			rival.send(1)
			m.replaced = append(m.replaced, rival)
		}
	},
	"promoted copy": func(m *model) {
		fork := m.restored(0)
		require.NoError(m, os.Remove(filepath.Join(fork.dir, stateFile))) // as on a slave of the restored store
		fork.generation, fork.epoch = m.master.generation+m.rand.Int64N(2), m.master.epoch+1
		if fork.start() == nil {
			m.replaced = append(m.replaced, fork)
		}
	},
	"restore": func(m *model) { at := m.someTime(); m.wantRestore(at, m.states[at]) },
}

func (m *model) start(s *server) {
	m.Helper()
	require.NoError(m, s.start())
	m.master = s
}

// mark notes the state of the present, which no later event changes.
func (m *model) mark() {
	m.Helper()
	m.master.sync()
	m.states[m.wall.NowMillis()] = m.master.content()
	m.pass(1)
}

// someTime returns a marked time within the rewind.
func (m *model) someTime() int64 {
	m.mark()
	maps.DeleteFunc(m.states, func(at int64, _ []string) bool { return at < m.wall.NowMillis()-labRewindMs })
	times := slices.Sorted(maps.Keys(m.states))
	return times[m.rand.IntN(len(times))]
}

func TestArchive_RestoresEveryTime(t *testing.T) {
	for seed := range max(*runs, fixture.Size(50, 4)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			inLab(t, uint64(seed), func(l *lab) {
				m := &model{lab: l, master: l.startServer(), states: make(map[int64][]string)}
				m.mark()
				l.bucket.set(func() { l.bucket.failing = 3 * l.rand.IntN(4) })
				names := slices.Sorted(maps.Keys(modelEvents))
				for range 25 {
					name := names[l.rand.IntN(len(names))]
					l.Log(name)
					m.master.send(l.rand.IntN(4))
					modelEvents[name](m)
					if l.rand.IntN(2) == 0 {
						m.mark()
					}
				}
				m.someTime()
				l.bucket.set(func() { l.bucket.failing = 0 })
				last := m.master.content()
				m.master.kill() // or its cleaning would take the earliest time, which lies before the rewind
				l.restored(require.Value(l.archive.Check(context.Background(), nil))(l).FromMs)
				l.wantRestore(0, last)
				for at, want := range m.states {
					l.wantRestore(at, want)
				}
			})
		})
	}
}
