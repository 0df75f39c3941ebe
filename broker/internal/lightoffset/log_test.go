package lightoffset

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/message"
)

func TestSave_KeepsWhatTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		o := optionsOn(r)
		table := New(o)
		table.unwritten.recordBytes = 1 // a record for each offset
		for n := range 3 {
			table.Set(device(n), queue, 7)
		}
		rewrites := true
		r.Retry(func() error {
			err := table.save(func() bool { return rewrites })
			rewrites = false
			r.Is(table.Check().State == health.Up, err == nil)
			return err
		})
		for n := range 3 {
			r.Is(New(o).Get(device(n), queue), 7)
		}
	})
}

func TestNew_ReportsARecordThatItCannotReadAndKeepsTheOthers(t *testing.T) {
	zeros := strings.Repeat("\x00", headerLength-1)
	for body, want := range map[string]string{
		"\x02" + zeros: "unknown version 2", zeros: "cut short", "\x01" + zeros + "\x00": "cut short",
		"\x01" + zeros + "\x00\x00\x01": "cut short", "\x01" + zeros + "\x00\x00\x04k": "cut short",
	} {
		r := rig.New(t)
		table := New(optionsOn(r))
		table.Set(device(0), queue, 5000)
		r.Must(table.Close())
		r.Put(message.TopicLightOffsets, body, "")
		table = New(table.opts)
		r.Says(table.Check(), want)
		r.Is(table.Get(device(0), queue), 1000) // the queue's end
	}
}
