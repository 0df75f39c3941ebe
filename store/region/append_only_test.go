package region

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// The same appends, cuts and syncs on a file of each kind must leave the same after a crash.
func TestAppendOnly_CrashesLikeAnyFile_WithoutACopy(t *testing.T) {
	t.Parallel()
	const size = 5*memoryPage + 100
	for seed := range uint64(50) {
		rng, m := rand.New(rand.NewPCG(seed, 0)), NewMemory()
		m.AppendOnly("log")
		end, synced := 0, 0
		for range 60 {
			log, other := require.Value(m.Open("log/0", size))(t), require.Value(m.Open("other/0", size))(t)
			switch rng.IntN(7) {
			case 0:
				require.NoError(t, m.SyncAll())
				synced = end
			case 1:
				require.NoError(t, log.Sync(synced, end))
				require.NoError(t, other.Sync(synced, end))
				synced = end
			case 2:
				end = rng.IntN(end + 1)
				clear(log.Bytes()[end:])
				clear(other.Bytes()[end:])
				require.NoError(t, m.SyncAll())
				synced = end
			case 3:
				m, end = m.Crash(), synced
			default:
				record := append(bytes.Repeat([]byte{byte(1 + rng.IntN(255))}, rng.IntN(3000)), make([]byte, rng.IntN(3))...)
				copy(other.Bytes()[end:], record)
				end += copy(log.Bytes()[end:], record)
			}
			require.NoError(t, m.SyncDir("log"))
			require.NoError(t, m.SyncDir("other"))
			left := m.Crash()
			got, _ := left.ReadFile("log/0") // a file that was never synced may be missing
			want, _ := left.ReadFile("other/0")
			require.True(t, bytes.Equal(got, want), "seed %d", seed)
			assert.Equal(t, m.AppendedBytes(), int64(len(bytes.TrimRight(want, "\x00"))), "seed %d", seed)
			assert.Len(t, bytes.Trim(log.(*memoryFile).synced, "\x00"), 0, "the copy")
		}
	}
}
