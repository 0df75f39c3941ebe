package timer_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// Truncating the files being written, as a failing disk would, loses neither old nor new messages.
func TestService_FilesThatCannotBeWritten(t *testing.T) {
	t.Parallel()
	for name, ahead := range map[string]int64{"near": 60_000, "hour": 10 * hour, "day": 100 * hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLabIn(t)
			dir := t.TempDir()
			l.files = func(region.FS) region.FS { return region.OS{Root: dir} }
			l.openUntilTheEnd()
			var want strings.Builder
			send := func(from, to int64) {
				for i := from; i < to; i++ {
					l.send("T", fmt.Sprint(i), at(startMs+ahead+i))
					fmt.Fprintf(&want, "%d+%d ", i, ahead+i)
				}
				l.settle()
			}
			send(0, 10)
			cutAll(t, dir)
			send(10, 200)
			l.clock.Set(startMs + max(0, ahead-hour/2))
			l.runOut()
			assert.Equal(t, l.bodies("T"), want.String(), "delivered")
			for _, e := range l.said.AllEntries() {
				if strings.Contains(e.Message, "is lost") {
					t.Error(e.Message, e.Data)
				}
			}
		})
	}
}

// cutAll truncates all timer files.
func cutAll(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "timer", "*", "*", "*"))
	for _, path := range files {
		err = errors.Join(err, os.Truncate(path, 0))
	}
	require.NoError(t, err)
}

// Invalid records in the timer queue do not block valid ones.
func TestService_PoisonStopsNobody(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	for _, props := range [][]byte{
		message.PropertyAppend(nil, message.PropertyDueMs, "1800000000500"),
		message.PropertyAppend(message.PropertyAppend(nil, "REAL_TOPIC", "T"), message.PropertyDueMs, "w"),
		message.PropertyAppend(message.PropertyAppend(message.PropertyAppend(nil, "REAL_TOPIC", "T"), "REAL_QID", "2"), message.PropertyDueMs, "soon"),
		message.PropertyAppend(message.PropertyAppend(message.PropertyAppend(nil, "REAL_TOPIC", "T"), "REAL_QID", "2"), message.PropertyDueMs, "9223372036854775807"),
	} {
		rec := message.Record{Topic: message.TopicTimer, Body: []byte("x"), Properties: props}
		_, _, err := l.appender.Put(&rec, appender.FromScheduler, nil)
		require.NoError(t, err)
	}
	l.send("T", "b", delay(1000))
	l.clock.Set(startMs + 1000)
	if l.settle(); l.count("T") != 1 || l.parked() != 4 {
		t.Errorf("T has %d messages, %d are parked", l.count("T"), l.parked())
	}
	l.close()
	l.openUntilTheEnd()
	l.settle()
	assert.Equal(t, l.parked(), 4, "parked after a restart")
}

// segmentOpens counts how often far segments are mapped. Every scan maps them anew.
type segmentOpens struct {
	region.FS
	n *atomic.Int64
}

func (s segmentOpens) Open(name string, size int) (region.Region, error) {
	if strings.Contains(name, "segment") {
		s.n.Add(1)
	}
	return s.FS.Open(name, size)
}

func TestService_LaterFarMessagesCauseNoScan(t *testing.T) {
	t.Parallel()
	const first, later = startMs + 100*hour, 100
	var opens atomic.Int64
	l := newLabIn(t)
	l.saveMs, l.files = hour, func(fs region.FS) region.FS { return segmentOpens{fs, &opens} }
	l.openUntilTheEnd()
	send := func(wantNext int64, props ...property) {
		t.Helper()
		l.send("T", "x", props...)
		require.Equal(t, l.settle(), wantNext, "the next message is due at")
	}
	for i := range int64(later) {
		send(first, at(first+i))
	}
	assert.AtMost(t, opens.Load(), later/10, "the segment was opened this many times for %d messages", later)
	send(first-5000, at(first-5000), key("K"))
	send(first, at(first-5000), cancels("K"))
	send(first-1, delay(first-1-startMs))
}
