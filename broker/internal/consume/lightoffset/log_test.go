package lightoffset

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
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

func TestTable_ImportsEachVersionOnceAndListsWhatHolds(t *testing.T) {
	r := rig.New(t)
	o := optionsOn(r)
	o.Limit = 3
	table := New(o)
	file := func(group string) []offset.LightOffset {
		return []offset.LightOffset{{Group: group, Queue: string(queue)}}
	}
	table.Set([]byte("other"), []byte("%LMQ%unborn"), 0)
	r.Must(table.Import(1, file("G")))
	r.Must(table.Import(2, file("AG")))
	r.Says(table.Import(3, file("third")), "more than 3")
	r.Is(table.Set([]byte("G"), queue, 1), true) // the limit refuses only new offsets
	r.Is(table.Groups(string(queue)), "[AG G]")
	table.DeleteGroup("G")
	r.Must(table.Save())

	o.Standby = true
	slave := New(o)
	r.Is(fmt.Sprint(slave.Pinned()), fmt.Sprint(table.Pinned()))
	r.Must(slave.Import(1, file("G")))
	slave.DeleteGroup("AG")
	r.Is(slave.Groups(string(queue)), "[AG]")
	slave.Set([]byte("AG"), queue, 9)
	table.Set([]byte("AG"), queue, 5)
	r.Must(table.Save())
	r.Must(slave.Promote())
	r.Must(slave.Save())
	r.Is(slave.Get([]byte("AG"), queue), 5)
	r.Is(New(o).Get([]byte("AG"), queue), 5)

	r.Must(r.Store.DeleteTopic(string(queue)))
	r.Is(table.Groups(string(queue)), "[]")
	table.Each(func(group, _ string, _ int64) { r.Is(group, "other") })
	optionsOn(r) // makes the queue anew
	table.Set([]byte("AG"), queue, 5)
	r.Is(table.Get([]byte("AG"), queue), 5)
	table.Set([]byte("AG"), queue, -3)
	r.Is(table.Get([]byte("AG"), queue), 0)
}

func TestLoops_SaveAfterARefusalFollowAndGoOnAfterAPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rig.New(t)
		o := optionsOn(r)
		o.Standby = true
		master, slave := New(o), New(o)
		master.Start()
		slave.Start()
		r.Must(master.Promote())
		r.Store.Seal(rig.ErrFailed)
		master.Set(device(0), queue, 7)
		for step, ms := range []int64{gatherMs, checkMs, gatherMs, checkMs, checkMs, gatherMs} {
			synctest.Wait()
			r.Advance(ms)
			synctest.Wait()
			if step == 2 { // after the second refusal
				r.Store.Seal(nil)
			}
		}
		slave.Arrived(store.Arrival{})
		synctest.Wait()
		r.Is(slave.Get(device(0), queue), 7)
		r.Is(r.Logged("retrying"), 1)
		r.Store.Seal(rig.ErrFailed)
		master.Set(device(0), queue, 8)
		r.Must(errors.Join(master.Close(), slave.Close()))
		r.Is(r.Logged("are lost"), 1)
	})
}
