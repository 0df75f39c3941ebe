package schedule_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sirupsen/logrus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// heldDoor is an appender that delays confirmations until letGo.
type heldDoor struct {
	*lab
	fail atomic.Bool
	mu   sync.Mutex // guards the fields below
	held []store.Completion
	put  int64
}

func (d *heldDoor) Put(rec *message.Record, origin appender.Origin, done store.Completion) (store.PutResult, bool, error) {
	res, _, err := d.appender.Put(rec, origin, nil)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.held = append(d.held, done)
	d.put++
	return res, true, err
}

// letGo confirms the n oldest puts, or all if n < 0.
func (d *heldDoor) letGo(n int) {
	d.mu.Lock()
	if n < 0 {
		n = len(d.held)
	}
	told, res := d.held[:n], store.PutResult{}
	d.held = d.held[n:]
	if d.fail.Load() {
		res.Status = store.ServiceNotAvailable
	}
	d.mu.Unlock()
	for _, done := range told {
		done.PutDone(res)
	}
}

func (d *heldDoor) puts() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.put
}

func (d *heldDoor) delivered() int64 { return d.service.Offsets()[0].Delivered }

// heldLab has 1,000 messages of level 1 that are due, and one of level 2 behind them.
func heldLab(t *testing.T, window int) *heldDoor {
	l := newLabIn(t, t.TempDir())
	d := &heldDoor{lab: l}
	l.door, l.window = d, window
	l.open()
	for i := range 1000 {
		l.put("T", 1, strconv.Itoa(i))
	}
	l.put("Other", 2, "x")
	l.clock.Set(startMs + 3000)
	return d
}

// TestService_Window is how far deliveries run ahead of durability: one batch, or so many
// messages as are allowed on their way. Progress follows in order.
func TestService_Window(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		window int
		ahead  int64 // puts of level 1 before any is durable
	}{
		"sync":            {0, 256},
		"async":           {600, 600},
		"async, a batch":  {100, 100},
		"async, no bound": {5000, 1000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := heldLab(t, c.window)
			defer d.close()
			d.await("what the window lets through", func() bool { return d.puts() == c.ahead+1 })
			assert.Equal(t, d.count("Other"), 1, "a level that waits for durability delays another")
			assert.Equal(t, d.delivered(), 0, "the progress before anything is durable")
			for d.delivered() < 1000 {
				d.letGo(-1)
			}
			assert.Equal(t, d.puts(), 1001)
			assert.Equal(t, d.count("T"), 1000)
		})
	}
}

// TestService_Window_PartOfABatch: progress does not pass a copy that is not durable.
func TestService_Window_PartOfABatch(t *testing.T) {
	t.Parallel()
	d := heldLab(t, 600)
	defer d.close()
	d.await("the first batches", func() bool { return d.puts() == 601 })
	d.letGo(300)
	d.await("progress past the first batch", func() bool { return d.delivered() == 256 })
	d.letGo(-1)
	d.await("progress", func() bool { d.letGo(-1); return d.delivered() == 1000 })
}

// Failed copies are retried if the store recovers.
func TestService_FailedCopies(t *testing.T) {
	t.Parallel()
	d := heldLab(t, 600)
	defer d.close()
	d.await("the first batches", func() bool { return d.puts() == 601 })
	d.fail.Store(true)
	d.letGo(-1)
	d.await("a refusal", func() bool { d.clock.Set(d.clock.NowMillis() + 50); d.letGo(-1); return d.puts() > 601 })
	require.Equal(t, d.delivered(), 0, "the progress though every copy failed")
	d.fail.Store(false)
	d.await("progress", func() bool {
		d.clock.Set(d.clock.NowMillis() + 50)
		d.letGo(-1)
		return d.delivered() == 1000
	})
}

// Health shows a level only while it is blocked.
func TestService_Refused_ShowsInHealth(t *testing.T) {
	l := parallelLab(t)
	l.refuse.Store(new("T"))
	l.put("T", 1, "x")
	l.clock.Set(startMs + 1000)
	l.await("a warning", func() bool { return l.says(logrus.WarnLevel, "delay level blocked") == 1 })
	for range 5 {
		l.clock.Set(l.clock.NowMillis() + 10_000)
	}
	part := func() health.Result { return l.health.Report().Parts["schedule"] }
	l.await("health to tell", func() bool { return strings.Contains(part().Reason, "level 1 has 1 message past due: ") })
	l.refuse.Store(nil)
	l.clock.Set(l.clock.NowMillis() + 10_000)
	l.await("delivery", func() bool { return l.count("T") == 1 })
	l.await("health", func() bool { return part().State == health.Up })
	assert.Equal(t, l.says(logrus.WarnLevel, "delay level blocked"), 1, "warnings")
}

// says counts the matching log entries.
func (l *lab) says(level logrus.Level, part string) (n int) {
	for _, e := range l.said.AllEntries() {
		if e.Level == level && strings.Contains(e.Message, part) {
			n++
		}
	}
	return n
}

// A failed save is logged once, shown in health and retried.
func TestService_OffsetsNotSaved(t *testing.T) {
	l := parallelLab(t)
	// A non-empty directory blocks the file.
	require.NoError(t, os.MkdirAll(filepath.Join(l.file()+".tmp", "kept"), 0o755))
	part := func() health.Result { return l.health.Report().Parts["schedule"] }
	for i := range 3 {
		l.put("T", 1, "x")
		l.clock.Set(l.clock.NowMillis() + 2000)
		l.await("delivery", func() bool { return l.count("T") == int64(i+1) })
		l.await("health to tell", func() bool {
			l.clock.Set(l.clock.NowMillis() + 500) // for the log's flush
			return strings.Contains(part().Reason, "cannot be saved")
		})
	}
	assert.Equal(t, l.says(logrus.ErrorLevel, "delay offsets cannot be saved"), 1, "errors")
	require.NoError(t, os.RemoveAll(l.file()+".tmp"))
	l.await("a save", func() bool {
		l.clock.Set(l.clock.NowMillis() + 500) // a save that has just failed is tried again later
		b, err := os.ReadFile(l.file())
		return err == nil && strings.Contains(string(b), `"1":3`) && part().State == health.Up
	})
}
