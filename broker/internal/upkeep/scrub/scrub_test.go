package scrub

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/store"
)

// replica answers with its record, or fails without one.
type replica struct{ record []byte }

func (replica) Replicated() bool                { return true }
func (replica) Copies(context.Context) []string { return nil }

func (r replica) FetchRecord(context.Context, []string, int64) ([]byte, error) {
	if r.record == nil {
		return nil, rig.ErrFailed
	}
	return r.record, nil
}

func open(r *rig.Rig) *Service {
	return rig.Made(New(Options{
		Store: r.Store, Group: replica{}, WireClock: r.Clock, Log: r.Log, Health: health.NewRegistry(), BytesPerSecond: func() int64 { return 1 << 30 },
		Timers: func(context.Context, func(int64) error) (int64, error) { return 2, rig.ErrFailed },
	}))
}

func TestRepair_LetsReadersPassUntilAReplicaHasTheRecord(t *testing.T) {
	r := rig.New(t)
	v := r.Put("T", "m", "")
	stored := rig.Made(r.Store.Record(0, v.Size))
	intact := slices.Clone(stored.Bytes)
	stored.Release()
	v.Body[0] ^= 1
	r.Must(r.Store.WriteFile(fileName, []byte(`{"at":7,"damaged":[{"topic":"T"}]}`)))
	s := open(r)
	r.Is(fmt.Sprint(s.next()), "7 true")
	r.Says(s.check(), "1 damaged record is withheld")
	r.Store.OnDamage(func() bool { return true })
	s.repair(t.Context(), s.Status().Damaged[0], []string{"slave"}, true)
	r.Is(r.Logged("cannot repair"), 1)
	r.Is(store.MayReturn(rig.Err(r.Store.Record(0, v.Size))), false)
	s.opts.Group = replica{record: intact}
	s.repair(t.Context(), s.Status().Damaged[0], []string{"slave"}, true)
	r.Is(s.check().State, health.Up)
	r.Says(s.Status(), "Found:1 Repaired:1")
}

func TestPass_ReportsWhatItCannotReadAndKeepsItsSchedule(t *testing.T) {
	r := rig.New(t)
	r.Must(r.Store.WriteFile(fileName, []byte("{")))
	s := open(r)
	r.Is(r.Logged("begins anew"), 1)
	(&pass{Service: s, ctx: t.Context()}).run(0)
	r.Says(s.check(), "2 entries.*cannot be read: "+rig.Failed)
	for age, due := range map[int64]bool{-1: true, 0: false, pauseMs - 1: false, pauseMs: true} {
		r.Clock.Begin(s.Status().LastEndedMs + age)
		r.Is(fmt.Sprint(open(r).next()), fmt.Sprint(0, due))
	}
	r.Disk.Broken.Store(true)
	r.Must(s.Close())
	r.Is(r.Logged("cannot save"), 1)
	for _, status := range []Status{{LostBytes: 1}, {DroppedRecords: 1}, {DamagedTimers: 1}, {Error: "e"}} {
		r.Is(status.Sound(), false)
	}
}

func TestNext_WithoutARateOnlyARequestBeginsAPass(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	s.at, s.status.LastEndedMs = 7, r.Clock.NowMillis()
	r.Is(fmt.Sprint(s.next()), "7 true") // an unfinished pass needs no pause
	r.Is((&pass{Service: s}).step(), maxStep)
	s.opts.Timers = func(context.Context, func(int64) error) (int64, error) { return 0, nil }
	s.status.Error, s.status.DamagedTimers = "of the last pass", 1
	(&pass{Service: s, ctx: t.Context()}).run(0)
	r.Is(s.check().State, health.Up)
	s.opts.Timers = func(context.Context, func(int64) error) (int64, error) { return 0, errReplaced }
	(&pass{Service: s, ctx: t.Context()}).run(0)
	r.Is(s.Status().Passes, 1) // an interrupted one does not count
	r.Is(s.at, 0)
	s.at, s.again = 7, true
	s.opts.BytesPerSecond = func() int64 { return 0 }
	r.Is(fmt.Sprint(s.next()), "0 true")
	r.Is(fmt.Sprint(s.next()), "0 false")
	s.opts.RequestedBytesPerSecond = 50
	r.Is((&pass{Service: s}).step(), 6)
	s.opts.OnlyOnRequest = true
	s.save()
	r.Is(open(r).at, 0)
}

// elapse lets the loops of a synctest bubble work before and after a step of the clock.
func elapse(r *rig.Rig, ms int64) {
	synctest.Wait()
	r.Advance(ms)
	synctest.Wait()
}

func TestPass_KeepsItsRateAndItsPlaceUntilAnotherIsRequested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rig.New(t)
		var size int64
		for range 4 {
			size = int64(r.Put("T", "m", "").Size)
		}
		s := open(r)
		s.opts.BytesPerSecond = func() int64 { return 1 }
		s.Start()
		for records, ms := range []int64{quietMs - 1, 1, size * 1000, size * 1000} {
			elapse(r, ms)
			r.Is(s.Status().CheckedBytes, int64(records)*size)
		}
		r.Is(open(r).at, 2*size) // after a kill
		s.Request()
		elapse(r, size*1000-1)
		r.Is(s.Status(), Status{Running: true, CheckedBytes: size, TotalBytes: 4 * size})
		r.Is(s.checkedBytes(), 4*size)
		r.Must(s.Close())
		r.Is(open(r).at, size)
	})
}

func TestRepair_ReadersWaitFiveSecondsForAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rig.New(t)
		s, v := open(r), r.Put("T", "m", "")
		s.Start()
		v.Body[0] ^= 1
		for _, ms := range []int64{5000 - pollMs, pollMs} {
			r.Is(store.MayReturn(rig.Err(r.Store.Record(0, v.Size))), true)
			elapse(r, ms)
		}
		r.Is(store.MayReturn(rig.Err(r.Store.Record(0, v.Size))), false)
		r.Says(string(rig.Made(r.Store.FS().ReadFile(fileName))), "damaged")
		r.Must(s.Close())
	})
}

func TestStart_RemembersAndGivesUpEachDamagedRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rig.New(t)
		var known saved
		for range 2 {
			v := r.Put("T", "m", "")
			v.Body[0] ^= 1
			known.Damaged = append(known.Damaged, store.Damage{Topic: "T", QueueOffset: v.QueueOffset, Offset: v.CommitLogOffset, Size: int64(v.Size)})
			r.Put("T", "intact", "")
		}
		r.Must(r.Store.WriteFile(fileName, rig.Made(json.Marshal(known))))
		s := open(r)
		r.Says(s.check(), "2 damaged records are withheld")
		s.Start()
		elapse(r, patienceMs)
		for _, d := range known.Damaged {
			r.Is(store.MayReturn(rig.Err(r.Store.Record(d.Offset, int32(d.Size)))), false)
		}
		r.Must(s.Close())
	})
}

// useless is connected, lacks every record, and counts the rounds of repairs.
type useless struct {
	replica
	rounds atomic.Int64
}

func (u *useless) Copies(context.Context) []string {
	u.rounds.Add(1)
	return []string{"slave"}
}

func TestRepair_BacksOffAndBeginsAnewWithNewDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rig.New(t)
		s, slave := open(r), new(useless)
		s.opts.Group = slave
		s.Start()
		for range 2 {
			v := r.Put("T", "m", "")
			v.Body[0] ^= 1
			r.Is(rig.Err(r.Store.Record(v.CommitLogOffset, v.Size)) != nil, true)
			synctest.Wait()
			logged := r.Logged("cannot repair")
			for _, pause := range []int64{500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000} {
				before := slave.rounds.Load()
				elapse(r, pause-1)
				r.Is(slave.rounds.Load(), before)
				elapse(r, 1)
				r.Is(slave.rounds.Load(), before+1)
			}
			r.Is(r.Logged("cannot repair"), logged)
		}
		r.Must(s.Close())
	})
}
