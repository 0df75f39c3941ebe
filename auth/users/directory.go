package users

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/disk/rocksdb"
	"github.com/wheelmq/wheelmq/store/region"
)

// RocketMQ's directories below the store's root.
const (
	usersDir = "config/users"
	aclsDir  = "config/acls"
)

// A Directory holds the users of one server. It is safe for concurrent use.
type Directory struct {
	tree    region.FS
	publish func(*auth.Accounts)

	mu    sync.Mutex
	users map[string]User
	saved map[string]map[string]string // the content on disk by directory; absent after a failed write
	// unsaved is set while imported users are in force that the disk lacks.
	unsaved bool
}

// Open loads the users of a store. It calls publish with them, and again after every change.
// Damage is an error: going on without a Deny entry or with an old password would open a door.
func Open(tree region.FS, publish func(*auth.Accounts)) (*Directory, error) {
	d := &Directory{tree: tree, publish: publish, saved: make(map[string]map[string]string)}
	var err error
	for _, dir := range []string{usersDir, aclsDir} {
		if d.saved[dir], err = rocksdb.Read(tree, dir, ""); err != nil {
			return nil, err
		}
	}
	if d.users, err = decodeStored(d.saved[usersDir], d.saved[aclsDir]); err != nil {
		return nil, err
	}
	accounts, err := compile(d.users)
	if err != nil {
		return nil, err
	}
	publish(accounts)
	return d, nil
}

// Get returns a user.
func (d *Directory) Get(name string) (User, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	u, ok := d.users[name]
	return u, ok
}

// Len returns the number of users.
func (d *Directory) Len() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.users)
}

// List returns all users, sorted by name.
func (d *Directory) List() []User {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.SortedFunc(maps.Values(d.users), func(a, b User) int { return strings.Compare(a.Name, b.Name) })
}

// AddMissing creates those of the users whose names are free, and returns their names.
func (d *Directory) AddMissing(list []User) (added []string, err error) {
	if !slices.ContainsFunc(list, func(u User) bool { _, exists := d.Get(u.Name); return !exists }) {
		return nil, nil
	}
	err = d.change(func(users map[string]User) error {
		for _, u := range list {
			if _, exists := users[u.Name]; !exists {
				users[u.Name], added = u, append(added, u.Name)
			}
		}
		return nil
	})
	return added, err
}

// change edits a copy of the users, saves it and puts it in force.
func (d *Directory) change(edit func(users map[string]User) error) error { return d.apply(edit, false) }

// apply implements change. A change that a master has acknowledged takes effect even if it cannot be saved.
func (d *Directory) apply(edit func(users map[string]User) error, acknowledged bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	users := maps.Clone(d.users)
	if err := edit(users); err != nil {
		return err
	}
	accounts, err := compile(users)
	if err != nil {
		return err
	}
	err = d.saveAll(users)
	if err != nil && !acknowledged {
		return err
	}
	d.users, d.unsaved = users, err != nil
	d.publish(accounts)
	return err
}

// Flush saves the users that Import could not.
func (d *Directory) Flush() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.unsaved {
		return nil
	}
	err := d.saveAll(d.users)
	d.unsaved = err != nil
	return err
}

func (d *Directory) saveAll(users map[string]User) error {
	userValues, aclValues, err := encodeStored(users)
	if err != nil {
		return err
	}
	// ACLs go first: a new user must not inherit the ACL of a deleted one after a crash.
	if err := d.save(aclsDir, aclValues); err != nil {
		return err
	}
	return d.save(usersDir, userValues)
}

func (d *Directory) save(dir string, values map[string]string) error {
	if saved, known := d.saved[dir]; known && maps.Equal(saved, values) {
		return nil
	}
	delete(d.saved, dir)
	if disk, ok := d.tree.(region.OS); ok && dir == usersDir {
		if err := makePrivate(filepath.Join(disk.Root, dir)); err != nil {
			return fmt.Errorf("create %s: %w", dir, err)
		}
	}
	if err := rocksdb.Write(d.tree, dir, values); err != nil {
		return err
	}
	d.saved[dir] = values
	return nil
}

// makePrivate creates a directory for its owner alone: HMAC needs the passwords in clear.
func makePrivate(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o700)
}
