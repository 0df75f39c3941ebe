package filename

import (
	"os"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

var names = []string{
	"orders", "CONSOLE", "%RETRY%g", "订单", "a|b", "CON", "nul.txt", "aux .json", "LPT1", "PRN.", "conin$", "dot.", "space ",
	`..\up`, "C:", `<"*?>`, "tab\t",
}

func TestJoin_StoresEveryName(t *testing.T) {
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.Mkdir(Join(dir, name), 0o700))
			require.NoError(t, os.WriteFile(Join(dir, name+"/"+name), nil, 0o600))
			entries := require.Value(os.ReadDir(dir))(t)
			require.Equal(t, len(entries), 1)
			assert.Equal(t, Of(entries[0]), name)
		})
	}
}

func TestIsLocal_RejectsNamesOutsideTheDirectory(t *testing.T) {
	for _, name := range []string{"", "..", "a/../../b", "/a", "//host/share"} {
		assert.True(t, !IsLocal(name), "%q is local", name)
	}
}

func TestToDisk_IsReversibleForEveryASCIICharacter(t *testing.T) {
	for c := rune(1); c < 128; c++ {
		for _, name := range names {
			name += string(c)
			stored := toDisk(name)
			assert.Equal(t, fromDisk(stored), name)
			assert.Equal(t, toDisk(stored), stored)
			assert.True(t, IsLocal(name), "%q is not local", name)
		}
	}
}
