package region

import (
	"os"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestOnTestDisk_OnlyTheNamedFileSystem(t *testing.T) {
	for named, want := range map[string]bool{t.TempDir(): true, "": false, os.DevNull: false, "missing": false} {
		t.Setenv(testDiskEnv, named)
		assert.Equal(t, onTestDisk(t.TempDir()), want, named)
	}
}
