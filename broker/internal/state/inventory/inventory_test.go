package inventory

import (
	"errors"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/store"
)

func TestInventory_OutlastsDamageAndAFullDisk(t *testing.T) {
	r := rig.New(t)
	tree := r.Store.FS()
	for _, name := range []string{File, Topics, "timer/a", "pop/a", "config/other"} {
		r.Must(tree.WriteFile(name, []byte("{")))
	}
	v := Read(tree, r.Log)
	r.Is(r.Logged("making it anew"), 1)
	r.Disk.Full.Store(true)
	v.Begin(tree, []string{Settings})
	v.Renew()
	r.Is(r.Logged("cannot save"), 2)
	r.Disk.Full.Store(false)
	v.Add(Topics) // changes nothing, and repeats the write
	r.Is(Read(tree, r.Log).InDoubt(), true)

	for _, name := range []string{Topics, "timer", "pop/a", "config/other"} {
		r.Must(tree.Remove(name))
	}
	r.Must(v.Close())
	v = Read(tree, r.Log)
	v.Begin(tree, []string{Topics})
	r.Is(r.Logged("since the loss of "+Topics+", "+Settings), 1)
	v.SetLost("config/other", true)
	r.Is(v.lost, "map[config/topics.json:true pop:true]")
	r.Is(v.InDoubt(), true)
	v.SetLost(Topics, false)
	r.Is(v.Lost(Topics), false)
	v.EndDoubt()
	v.Renew()
	r.Is(Read(tree, r.Log).Reasons(), "[]")
	v.Add(Settings)
	r.Is(Read(tree, r.Log).Lost(Settings), true)
}

func TestRead_NoticesEachFileThatNoStartRebuilds(t *testing.T) {
	r, names := rig.New(t), []string{store.MetaFile, store.RetentionFile, store.ImportFile, "config/users", "config/acls", "namesrv/kvConfig.json"}
	for name := range strings.FieldsSeq(`topics subscriptionGroup consumerOffset delayOffset topicQueueMapping messageRequestMode wheelmqConfig
		wheelmqClock wheelmqSubscriptions wheelmqLiteSubscriptions wheelmqJobs wheelmqDeletions wheelmqChanges wheelmqParked`) {
		names = append(names, "config/"+name+".json")
	}
	for _, name := range append(names, "timer", "pop") {
		v := Read(r.Store.FS(), r.Log)
		v.Begin(r.Store.FS(), nil)
		r.Must(errors.Join(r.Store.WriteFile(name, nil), v.Close(), r.Store.FS().Remove(name)))
		r.Says(Read(r.Store.FS(), r.Log).Reasons(), name+" was missing")
	}
}
