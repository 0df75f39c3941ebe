package timer_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// restoredFrom returns what a restore makes of a driver's files: of each sealed one, the first copy with its version.
func restoredFrom(t *testing.T, d *driver, copies map[string][]byte) region.FS {
	t.Helper()
	sealed := make(map[string][]byte)
	for f := range d.tl.SealedFiles() {
		whole, err := d.fs.ReadFile(f.Name)
		if errors.Is(err, region.ErrNotExist) {
			continue // of a day whose first hours are sorted
		}
		require.NoError(t, err)
		if copies[f.Version] == nil {
			copies[f.Version] = bytes.Clone(whole[:f.Length])
		}
		require.True(t, bytes.Equal(copies[f.Version], whole[:f.Length]), "%s: version %s had other bytes", f.Name, f.Version)
		sealed[f.Name] = append(bytes.Clone(copies[f.Version]), make([]byte, len(whole)-int(f.Length))...)
	}
	restored := region.NewMemory()
	for _, dir := range []string{"timer", "timer/delay/far", "timer/delay/timerlog"} {
		for _, e := range require.Value(d.fs.List(dir))(t) {
			if name := dir + "/" + e.Name; sealed[name] != nil {
				require.NoError(t, restored.WriteFile(name, sealed[name]))
			} else if !e.Dir {
				require.NoError(t, restored.WriteFile(name, require.Value(d.fs.ReadFile(name))(t)))
			}
		}
	}
	return restored
}

func TestSealedFiles_KeepTheirBytes_AndRestoreEveryEntry(t *testing.T) {
	t.Parallel()
	for seed := range uint64(fixture.Size(30, 3)) {
		t.Logf("seed %d", seed)
		rng, copies := rand.New(rand.NewPCG(seed, 0)), make(map[string][]byte)
		var log []logged
		d := startDriver(t, region.NewMemory(), &log, 4096)
		require.NoError(t, d.save())
		saved := 0
		for range 40 {
			switch rng.IntN(5) {
			case 0, 1:
				send(rng, &log, d.now+1, 60)
				require.NoError(t, d.take())
			case 2:
				require.NoError(t, d.save())
				saved = len(log)
			case 3:
				require.NoError(t, d.deliver(d.now+rng.Int64N(12*3600)))
			case 4: // the log loses its end, and records of the same sizes take its place
				require.NoError(t, d.tl.Close())
				for i := saved; i < len(log); i++ {
					log[i].record = bytes.Repeat([]byte{byte(rng.Uint32())}, len(log[i].record))
				}
				d.now = noon
				require.NoError(t, d.open(anyEnd))
				require.NoError(t, d.take())
			}
			restoredFrom(t, d, copies)
		}
		restored := startDriver(t, restoredFrom(t, d, copies), &log, 4096)
		require.NoError(t, restored.take())
		require.NoError(t, restored.deliver(d.now+62*86_400))
		require.NoError(t, restored.complete(d.done))
		require.NoError(t, restored.tl.Close())
		require.NoError(t, d.tl.Close())
	}
}
