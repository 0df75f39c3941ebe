package logstate

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func open(t *testing.T) (*rig.Rig, *Log) {
	r := rig.New(t)
	l := New(r.Store, tasks.New(r.Clock))
	l.inherited.Store(0)
	r.Must(errors.Join(l.Put(Members, 1), l.Sync(t.Context())))
	return r, l
}

func TestPeek_ADamagedValueYieldsUnlessItMayReturn(t *testing.T) {
	r, l := open(t)
	var got int
	damage := r.Damage(r.Put(message.TopicCluster, "2", ""), true)
	r.Says(l.Peek(Members, &got), "being repaired")
	r.Store.GiveUp(damage)
	r.Must(l.Peek(Members, &got))
	r.Is(got, 1)
	r.Put(message.TopicCluster, "{", "")
	r.Says(l.Peek(Members, &got), "JSON")
	r.Damage(r.Put(message.TopicCluster, "4", ""), true)
	r.Damage(r.Put(message.TopicCluster, "5", ""), true)
	_, missed := l.values[Members].wholes.Follow(2, func(*message.View) error { return nil })
	r.Is(missed.At, 3) // the first
}

func TestSync_NeedsTheDiskAndTheSlaves(t *testing.T) {
	r, l := open(t)
	r.Disk.Broken.Store(true)
	r.Must(l.Put(Members, 2))
	r.Says(l.Sync(t.Context()), rig.Failed)
	r, l = open(t)
	fillFile(r)
	r.LoseSlave()
	r.Must(l.Put(Members, 2))
	r.Says(l.Sync(rig.Ended()), "not confirmed")
	end := r.Store.LogEnd()
	r.Must(l.Fold())
	successor := New(r.Store, l.tasks)
	successor.inherited.Store(end)
	r.Is(successor.renew(t.Context()), 1000)
	r.Is(r.Store.LogEnd(), end) // the old value would overwrite the new one
	r.Store.Abandon()
	r.Says(l.Load(rig.Ended(), Members, new(int)), "stopped being the master")
}

func TestRenew_MovesThePinOnlyWithAWrite(t *testing.T) {
	r, l := open(t)
	fillFile(r)
	second := r.Store.LogEnd()
	r.Is(l.values[Members].wholes.NeedsRenewal(0, second/10), true)
	r.Is(l.values[Members].wholes.NeedsRenewal(0, second/8), false) // too large for this growth of the log
	r.Must(l.Put(Drain, 2))
	r.Store.Seal(rig.ErrFailed)
	l.renew(t.Context())
	r.Is(fmt.Sprint(l.Pinned()), "0 true")
	r.Store.Seal(nil)
	r.Is(l.renew(t.Context()), renewMs)
	r.Is(fmt.Sprint(l.Pinned()), fmt.Sprint(second, true))
	r.Is(r.Bodies(message.TopicCluster), "[1 1]")
}

func TestFold_CoversEachValueAndReportsAFailureOfAny(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		l := New(r.Store, tasks.New(r.Clock))
		for name := range names {
			r.Must(l.Put(name, Rows{"large": strings.Repeat("x", smallBytes)}))
			r.Must(l.Patch(name, Rows{"a": 1}))
		}
		end := r.Store.LogEnd()
		r.Must(l.Fold())
		r.Is(r.Store.LogEnd(), end) // not yet the master
		l.tasks.Stop()
		l.Start()
		r.Retry(l.Fold)
		r.Is(fmt.Sprint(l.Pinned()), fmt.Sprint(end, true))
		for range 4 { // the patches outweigh the value
			r.Must(l.Patch(Members, Rows{"a": strings.Repeat("x", slackBytes/3)}))
		}
		r.Is(r.Queue(message.TopicCluster).Max(), 3)
	})
}

func TestWrites_BuildOnNothingThatTheyCannotRead(t *testing.T) {
	r, l := open(t)
	r.Says(l.Patch(Members, Rows{"a": 1}), "cannot unmarshal")
	rig.Made(l.values[Members].patches.Put([]byte(`{"base":-1}`)))
	r.Damage(r.At(0), true)
	l.values[Members].latest = nil // as after a start
	r.Says(l.Patch(Members, Rows{"a": 1}), "being repaired")
	r.Says(l.Fold(), "being repaired")
	r.Is(l.renew(t.Context()), 1000)
}

func fillFile(r *rig.Rig) {
	for r.Store.LogEnd() < r.Store.CommitLogFileSize() {
		r.Put("T", strings.Repeat("x", 100_000), "")
	}
}

func TestPatch_WritesOnlyItsRowsUnlessAnOlderReleaseReads(t *testing.T) {
	r, l := open(t)
	set := func(rows Rows) error { return l.Patch(Members, Rows{"rows": rows}) }
	want := func(rows string, wholes int) {
		t.Helper()
		var got struct{ Rows map[string]int64 }
		r.Must(New(r.Store, l.tasks).Peek(Members, &got))
		r.Is(got.Rows, rows)
		r.Is(r.Queue(message.TopicCluster).Max(), wholes)
	}
	r.Must(l.Put(Members, Rows{"large": strings.Repeat("x", smallBytes), "rows": Rows{"a": 1}}))
	r.Must(set(Rows{"a": nil, "b": 1<<53 + 1}))
	want("map[b:9007199254740993]", 2)
	r.Store.Seal(rig.ErrFailed)
	r.Says(set(Rows{"refused": 1}), rig.Failed)
	r.Store.Seal(nil)
	l.KeepWhole(10)
	l.KeepWhole(0)
	want("map[b:9007199254740993]", 3)
	r.Must(set(Rows{"b": 2}))
	patches := &l.values[Members].patches
	r.Must(patches.Last(func(v *message.View) error { return rig.Err(patches.Put(v.Body)) })) // as 024f170a renews it
	want("map[b:2]", 4)
	r.Advance(10)
	last := r.Store.LogEnd()
	r.Must(set(Rows{"c": 3}))
	want("map[b:2 c:3]", 4)
	damage := r.Damage(r.At(last), true)
	r.Says(l.Peek(Members, new(Rows)), "being repaired")
	r.Store.GiveUp(damage)
	whole := r.Store.LogEnd()
	r.Must(l.Fold())
	r.Must(set(Rows{"d": 4}))
	r.Damage(r.At(whole), false)
	want("map[b:2 d:4]", 5) // the patch of a lost whole record still counts
	r.Is(Members.In(patches.ID), true)
}

func TestRenew_ReplacesADamagedValueAndKeepsASpareOfAnOldOne(t *testing.T) {
	r, l := open(t)
	r.Damage(r.At(0), false)
	l.renew(t.Context())
	r.Must(l.Peek(Members, new(int)))
	r.Advance(renewMs)
	l.renew(t.Context())
	r.Is(r.Queue(message.TopicCluster).Max(), 3)
}

func TestPeek_ReportsEachLostRecordOnce(t *testing.T) {
	r, l := open(t)
	l.ReportDamage(r.Log)
	r.Store.GiveUp(r.Damage(r.Put(message.TopicCluster, "2", ""), true))
	r.Must(rig.Err(l.values[Members].patches.Put([]byte("{"))))
	for range 2 {
		r.Must(l.Peek(Members, new(int)))
		r.Is(r.Logged("its change is lost"), 2)
	}
}
