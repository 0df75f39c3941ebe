package logstate

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func open(t *testing.T) (*rig.Rig, *Log) {
	r := rig.New(t)
	l := New(r.Store, r.Appender, tasks.New(r.Clock))
	r.Must(l.Save(t.Context(), Members, 1))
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
}

func TestSave_NeedsTheDiskAndTheSlaves(t *testing.T) {
	r, l := open(t)
	r.Disk.Broken.Store(true)
	r.Says(l.Save(t.Context(), Members, 2), rig.Failed)
	r, l = open(t)
	r.LoseSlave()
	r.Says(l.Save(rig.Ended(), Members, 2), "not confirmed")
	end := r.Store.LogEnd()
	r.Advance(renewMs)
	r.Is(l.renew(t.Context()), 1000)
	New(r.Store, r.Appender, l.tasks).renew(t.Context())
	r.Is(r.Store.LogEnd(), end) // the old value would overwrite the new one
	r.Store.Abandon()
	r.Says(l.Load(rig.Ended(), Members, new(int)), "stopped being the master")
}

func TestRenew_MovesThePinOnlyWithAWrite(t *testing.T) {
	r, l := open(t)
	r.Advance(1)
	r.Must(l.Put(Drain, 2))
	second := l.lastPut
	r.Advance(renewMs - 1)
	r.Store.Seal(rig.ErrFailed)
	l.renew(t.Context())
	r.Is(fmt.Sprint(l.Pinned()), "0 true")
	r.Store.Seal(nil)
	r.Is(l.renew(t.Context()), renewMs)
	r.Is(fmt.Sprint(l.Pinned()), fmt.Sprint(second, true))
	r.Is(r.Bodies(message.TopicCluster), "[1 1]")
}
