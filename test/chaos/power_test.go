package chaos

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
)

// testdata/boot_id.go and testdata/synced.go keep these in a server's home.
const (
	bootIDFile = "boot-id"
	syncedDir  = "synced"
)

var powerCuts = []fault{
	{"power cut: master", func(r *run) { r.cutPower(r.master); r.holdForSuccessor() }},
	{"power cut: master, back at once", func(r *run) { r.cutPower(r.master) }},
	{"power cut: slave", func(r *run) { r.cutPower(r.slave); r.pause(4 * time.Second) }},
}

// Only SYNC_FLUSH promises to survive these.
var totalPowerCuts = []fault{
	{"power cut of all: brokers", func(r *run) { r.cutPower(r.allBrokers()...) }},
	{"power cut of all: servers", func(r *run) { r.cutPower(r.Nodes()...) }},
}

// cutPower ends servers without a word to their peers. Their mapped files lose all or some of the sectors that were
// not synced. Names, sizes and small files stay; the store's own tests lose those too.
func (r *run) cutPower(nodes ...*group.Node) {
	r.awaitSavedClocks()
	for _, n := range nodes {
		r.noteSilence(n, true)
	}
	for _, n := range nodes {
		n.Freeze()
	}
	for _, n := range nodes {
		r.Cut(n.Host, append(r.othersThan(n), r.Client)...)
	}
	r.kill(nodes...)
	for _, n := range nodes {
		lost, err := r.loseUnsynced(n)
		require.NoError(r.t, errors.Join(err, os.RemoveAll(filepath.Join(n.Home, bootIDFile))))
		r.report.Count("sectors lost in power cuts", lost)
	}
}

func (r *run) loseUnsynced(n *group.Node) (lost int, err error) {
	share := []float64{1, 1, 0.5, 0.1}[r.random.IntN(4)]
	err = filepath.WalkDir(n.Store, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		synced, err := os.ReadFile(filepath.Join(n.Home, syncedDir, fmt.Sprint(info.Sys().(*syscall.Stat_t).Ino)))
		if err != nil {
			return unlessMissing(err)
		}
		sectors, err := revert(path, synced, func() bool { return r.random.Float64() < share })
		lost += sectors
		return err
	})
	return lost, unlessMissing(err)
}

// unlessMissing drops the error of a missing file: a name server has no store, and a file that was never mapped has no copy.
func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// revert gives the chosen sectors of a file their synced content, and returns their number.
func revert(path string, synced []byte, chosen func() bool) (reverted int, err error) {
	const sector = 512
	now, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	synced = append(synced, make([]byte, max(0, len(now)-len(synced)))...)
	for at := 0; at < len(now) && err == nil; at += sector {
		end := min(at+sector, len(now))
		if !bytes.Equal(now[at:end], synced[at:end]) && chosen() {
			err = writeAt(path, synced[at:end], at)
			reverted++
		}
	}
	return reverted, err
}

func writeAt(path string, b []byte, at int) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, int64(at))
	return errors.Join(err, f.Close())
}
