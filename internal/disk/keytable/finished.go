package keytable

import (
	"encoding/binary"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
)

// IsRun reports whether a file is named like a run, of whichever table.
func IsRun(name string) bool {
	_, ok := idOf(name)
	return ok
}

func idOf(name string) (id uint64, ok bool) {
	base := path.Base(name)
	id, err := strconv.ParseUint(strings.TrimSuffix(base, runSuffix), 16, 64)
	return id, err == nil && base == runFile{id: id}.base()
}

// Finished reports whether the first size bytes of a file are a whole run. Such a file never changes, and no other has
// its name. A run is written from front to back, so the directory at its end proves that.
func Finished(name string, file io.ReaderAt, size int64) (bool, error) {
	id, ok := idOf(name)
	end := size - trailerBytes
	if !ok || end < 0 {
		return false, nil
	}
	var trailer [trailerBytes]byte
	if _, err := file.ReadAt(trailer[:], end); err != nil {
		return false, fmt.Errorf("keytable: read the end of %s: %w", name, err)
	}
	const maxDirectory = 16 << 20 // damage must not take the memory
	length := int64(binary.LittleEndian.Uint32(trailer[:]))
	if binary.LittleEndian.Uint32(trailer[8:]) != runMagic || length > min(end, maxDirectory) {
		return false, nil
	}
	directory := make([]byte, length)
	if _, err := file.ReadAt(directory, end-length); err != nil {
		return false, fmt.Errorf("keytable: read the directory of %s: %w", name, err)
	}
	return checksum(id, int(end-length), directory) == binary.LittleEndian.Uint32(trailer[4:]), nil
}
