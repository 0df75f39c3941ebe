package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// Disk is a small file system in memory.
type Disk struct {
	tb      testing.TB
	ballast string
}

// Mount mounts a disk at dir until the test ends.
func Mount(tb testing.TB, dir string, megabytes int) *Disk {
	tb.Helper()
	needNamespaces(tb)
	require.NoError(tb, run("", "mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%dm", megabytes), "disk", dir))
	tb.Cleanup(func() { require.NoError(tb, run("", "umount", "--lazy", dir)) })
	return &Disk{tb: tb, ballast: filepath.Join(dir, "ballast")}
}

// Fill takes all free space.
func (d *Disk) Fill() {
	d.tb.Helper()
	f, err := os.OpenFile(d.ballast, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(d.tb, err)
	defer f.Close()
	for block := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(block)
	}
	require.ErrorIs(d.tb, err, syscall.ENOSPC)
}

// Free undoes Fill.
func (d *Disk) Free() {
	d.tb.Helper()
	require.NoError(d.tb, os.RemoveAll(d.ballast))
}
