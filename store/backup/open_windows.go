package backup

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

// open returns a handle that keeps the file's content after the store has replaced or removed it. Windows cannot replace
// an open file, so a file that may be replaced is read from a temporary copy.
func (f *liveFile) open() (*os.File, error) {
	original, err := osfile.Open(f.path, os.O_RDONLY)
	if err != nil || !mayBeReplaced(f.Name) {
		return original, err
	}
	defer original.Close()
	const flags = os.O_RDWR | os.O_CREATE | os.O_EXCL | windows.FILE_FLAG_DELETE_ON_CLOSE
	copied, err := os.OpenFile(filepath.Join(os.TempDir(), "wheelmq-backup-"+rand.Text()), flags, 0o600)
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(io.NewOffsetWriter(copied, 0), original); err != nil {
		return nil, errors.Join(err, copied.Close())
	}
	return copied, nil
}

// mayBeReplaced tells tables and checkpoints from the large, numbered files, which change only in place.
func mayBeReplaced(name string) bool {
	return strings.HasPrefix(name, configDir+"/") || !strings.ContainsAny(path.Base(name), "0123456789")
}
