package archive

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/bucket"
)

// The folders of an archive. Numbers in names have a fixed width, so that a list is in their order.
const (
	claimsDir    = "writers/"   // WRITER
	stopsDir     = "stop/"      // WRITER
	linksDir     = "links/"     // WRITER
	segmentsDir  = "segments/"  // WRITER_NUMBER
	snapshotsDir = "snapshots/" // WRITER_THROUGH_FROM_TIME
	filesDir     = "files/"     // WRITER_NUMBER
	logDir       = "log/"       // TIME_WRITER_FILE_OFFSET_END_NUMBER
	probesDir    = "probes/"    // any name
)

// A writerName is GENERATION-TERM-RANDOM. The later of two writers has the higher name.
type writerName string

var writerPattern = regexp.MustCompile(`\d{10}-\d{10}-[0-9a-f]{16}`)

func (w writerName) valid() bool { return w != "" && writerPattern.FindString(string(w)) == string(w) }

// successor returns a new name above w, which may be empty.
func (w writerName) successor(generation int64) writerName {
	return writerName(fmt.Sprintf("%010d-%010d-%016x", generation, w.number(1)+1, rand.Uint64()))
}

func (w writerName) generation() int64 { return w.number(0) }

func (w writerName) number(place int) int64 {
	if w == "" {
		return 0
	}
	n, _ := strconv.ParseInt(strings.Split(string(w), "-")[place], 10, 64) // the pattern has only digits there
	return n
}

// An object is an entry of a list, with what its name says.
type object struct {
	bucket.Object
	writer  writerName
	numbers []int64 // in the order of the name
}

// numbersIn is how many numbers the names of a folder have beside their writer.
var numbersIn = map[string]int{segmentsDir: 1, snapshotsDir: 3, filesDir: 1, logDir: 5}

// nameOf joins a writer and numbers to the name of an object.
func nameOf(dir string, fields ...any) string {
	parts := make([]string, len(fields))
	for i, field := range fields {
		if parts[i] = fmt.Sprint(field); !writerPattern.MatchString(parts[i]) {
			parts[i] = fmt.Sprintf("%016d", field)
		}
	}
	return dir + strings.Join(parts, "_")
}

// list returns a folder's objects whose names are above after. It leaves out what no writer has named, so cleaning spares that.
func (a *Archive) list(ctx context.Context, dir, after string) (objects []object, err error) {
	listed, err := retried(ctx, func() ([]bucket.Object, error) { return a.bucket.List(ctx, dir, after) })
	for _, entry := range listed {
		o, valid := object{Object: entry}, true
		for field := range strings.SplitSeq(strings.TrimPrefix(entry.Name, dir), "_") {
			if n, err := strconv.ParseUint(field, 10, 63); err == nil {
				o.numbers = append(o.numbers, int64(n))
			} else {
				valid = valid && o.writer == "" && writerName(field).valid()
				o.writer = writerName(field)
			}
		}
		if valid && o.writer != "" && len(o.numbers) == numbersIn[dir] {
			objects = append(objects, o)
		}
	}
	return objects, err
}

// writers returns the names in a folder with one object for each writer, lowest first.
func (a *Archive) writers(ctx context.Context, dir string) (names []writerName, err error) {
	objects, err := a.list(ctx, dir, "")
	for _, o := range objects {
		names = append(names, o.writer)
	}
	return names, err
}

// A snapshot is what the name of a manifest says.
type snapshot struct {
	name    string
	writer  writerName
	through int64 // the segment that has all parts, and with which the snapshot becomes usable
	from    int64 // the first segment that may have log beyond the snapshot's
	timeMs  int64 // of the segment through
}

func (o object) snapshot() snapshot {
	return snapshot{name: o.Name, writer: o.writer, through: o.numbers[0], from: o.numbers[1], timeMs: o.numbers[2]}
}

// A logPiece is what the name of a piece of a full log file says.
type logPiece struct {
	timeMs       int64 // no record of the file is later
	file, offset int64 // the log offsets of the file and of the piece
	end          int64 // of the file
}

func (o object) logPiece() logPiece {
	return logPiece{timeMs: o.numbers[0], file: o.numbers[1], offset: o.numbers[2], end: o.numbers[3]}
}
