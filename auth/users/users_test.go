package users

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func open(t *testing.T, tree region.FS) *Directory {
	t.Helper()
	d, err := Open(tree, func(*auth.Accounts) {})
	require.NoError(t, err)
	return d
}

// RocketMQ 5.5.0 wrote the directories in testdata.
func TestValuesAreRocketMQs(t *testing.T) {
	for state, want := range map[string][2]int{"clean": {26, 20}, "killed": {10, 6}} {
		theirs := open(t, region.OS{Root: "testdata/" + state, ReadOnly: true})
		disk := region.OS{Root: t.TempDir()}
		_, err := open(t, disk).AddMissing(theirs.List())
		require.NoError(t, err)
		ours := open(t, disk)
		for i, dir := range []string{usersDir, aclsDir} {
			assert.Equal(t, len(ours.saved[dir]), want[i], "%s %s: records", state, dir)
			// RocketMQ's migration leaves out the empty environment.
			plain := strings.NewReplacer(`"environment":{},`, "").Replace
			for key, value := range theirs.saved[dir] {
				got := ours.saved[dir][key]
				assert.True(t, plain(got) == plain(value), "%s:\n got %s\nwant %s", key, got, value)
			}
		}
		if info, err := os.Stat(filepath.Join(disk.Root, usersDir)); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("the passwords are not private: %v", err)
		}
	}
}

func TestUnsavedChangeHasNoEffect(t *testing.T) {
	d := open(t, region.OS{Root: t.TempDir(), ReadOnly: true})
	d.publish = func(*auth.Accounts) { t.Error("published") }
	if _, err := d.AddMissing([]User{{Name: "u", Password: "p"}}); err == nil || len(d.List()) > 0 {
		t.Errorf("got %v, %v", d.List(), err)
	}
}

func TestMergeReplacesAllEntriesOfAResource(t *testing.T) {
	entry := func(name string, allow bool) auth.Entry {
		return auth.Entry{Resource: auth.Resource{Name: name}, Allow: allow}
	}
	before := User{Policies: []auth.Policy{{Entries: []auth.Entry{entry("a", true), entry("b", true), entry("a", true)}}}}
	u := before
	u.merge(auth.Policy{Entries: []auth.Entry{entry("c", true), entry("a", false)}})
	want := []auth.Entry{entry("a", false), entry("b", true), entry("c", true)}
	assert.DeepEqual(t, u.Policies[0].Entries, want, "%#v", before)
	assert.True(t, before.Policies[0].Entries[0].Allow, "got %#v from %#v", u, before)
}

func TestReplicaExpires(t *testing.T) {
	var current *auth.Accounts
	r := Replica{Publish: func(a *auth.Accounts) { current = a }}
	const list = `[{"username":"u","password":"p"}]`
	down := errors.New("down")
	for i, step := range []struct {
		now     int64
		body    string
		err     error
		inForce bool
	}{
		{1, `[{"username":"u"}]`, nil, false}, {1, list, nil, true},
		{maxStaleMs, "", down, true}, {maxStaleMs + 2, "", down, false}, {maxStaleMs + 3, list, nil, true},
	} {
		r.WireClock = clock.NewVirtual(step.now)
		r.Fetch = func(context.Context, int32) ([]byte, error) { return []byte(step.body), step.err }
		if err := r.Refresh(t.Context()); (current != nil) != step.inForce || (err == nil) != (step.body == list) {
			t.Errorf("step %d: accounts %v, error %v", i, current, err)
		}
	}
}

// A slave whose disk is full may become the master, so it must not go on with a deleted user.
func TestImport_ThatCannotBeSaved_IsInForceAndSavedLater(t *testing.T) {
	disk := region.OS{Root: t.TempDir()}
	dir := filepath.Join(disk.Root, usersDir)
	open := func() *Directory {
		d, err := Open(disk, func(*auth.Accounts) {})
		require.NoError(t, err)
		return d
	}
	d := open()
	_, err := d.AddMissing([]User{{Name: "kept", Password: "p"}, {Name: "deleted", Password: "p"}})
	require.NoError(t, err)
	if err := errors.Join(os.RemoveAll(dir), os.WriteFile(dir, nil, 0o600)); err != nil { // fails every write
		t.Fatal(err)
	}
	assert.Error(t, d.Import("deleted", nil), "the failed write was not reported")
	assert.Error(t, d.Flush(), "the failed write was not reported")
	_, exists := d.Get("deleted")
	assert.False(t, exists, "the deleted user is still in force")
	require.NoError(t, errors.Join(os.Remove(dir), d.Flush()))
	if list := open().List(); len(list) != 1 || list[0].Name != "kept" {
		t.Errorf("the disk holds %+v", list)
	}
}
