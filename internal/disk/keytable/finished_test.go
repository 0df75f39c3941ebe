package keytable

import (
	"bytes"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestFinished_OnlyForAWholeRunUnderItsOwnName(t *testing.T) {
	d := newDisk()
	table := require.Value(Open(Options{FS: d, Dir: "keys", Clock: clock.Real{}}, nil))(t)
	defer func() { assert.NoError(t, table.Close()) }()
	fill(table, 0, 200)
	settle(t, table)
	name := "keys/" + filesIn(t, d)[0]
	whole := require.Value(d.ReadFile(name))(t)
	finished := func(name string, b []byte) bool {
		return require.Value(Finished(name, bytes.NewReader(b), int64(len(b))))(t)
	}
	assert.True(t, IsRun(name) && finished(name, whole), "%s is not finished", name)
	assert.True(t, !finished("keys/0123456789abcdef.keys", whole), "it is finished under another name")
	assert.True(t, !IsRun("consumequeue/T/0/0000000000000000") && !IsRun("keys/1.keys"), "another file is a run")
	for written := range len(whole) {
		extended := append(bytes.Clone(whole[:written]), make([]byte, len(whole)-written)...)
		require.True(t, !finished(name, whole[:written]) && !finished(name, extended), "finished after %d bytes", written)
	}
}
