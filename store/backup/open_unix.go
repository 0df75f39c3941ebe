//go:build unix

package backup

import "os"

// open returns a handle that keeps the file's content after the store has replaced or removed it.
func (f *liveFile) open() (*os.File, error) { return os.Open(f.path) }
