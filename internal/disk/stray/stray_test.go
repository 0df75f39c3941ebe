package stray

import (
	"os"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestIs_KnowsTheNamesInAnyCase(t *testing.T) {
	for _, name := range []string{"Desktop.ini", "System Volume Information", "$Recycle.Bin", "@eaDir", "#recycle", "Icon\r", "Icon"} {
		assert.Equal(t, Is(name), name != "Icon", name)
	}
}

func TestFiles_FollowsLinksButNoCycle(t *testing.T) {
	root, disk, names := t.TempDir(), t.TempDir(), ""
	assert.NoError(t, os.WriteFile(disk+"/file", nil, 0o600))
	for link, to := range map[string]string{root + "/log": disk, disk + "/up": root, root + "/missing": root + "/nowhere"} {
		assert.NoError(t, os.Symlink(to, link))
	}
	list := func(dir, without string) error {
		return Files(root, dir, func(name string) bool { return name == without }, func(name string, _ os.FileInfo) { names += name + " " })
	}
	assert.NoError(t, list("", "missing"))
	assert.NoError(t, list("deleted", ""))
	assert.NoError(t, list("log", ""))
	assert.Equal(t, names, "log/file log/file ")
	assert.ErrorIs(t, list("", ""), os.ErrNotExist)
}
