package region

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// macOS takes the fallbacks for file systems without fallocate, and never relies on holes.
const holesAreExact = false

// writesAreMapped is false because macOS does not promise that the sync of a mapping covers what was written to its file.
const writesAreMapped = false

// syncFileSystem starts the write-back of all files and flushes the drive's cache; macOS has no syncfs.
func syncFileSystem(dir *os.File) error { return errors.Join(unix.Sync(), dir.Sync()) }

func allocateRange(*os.File, int, int) error { return errors.ErrUnsupported }

func onTmpfs(*os.File) bool { return false }
