package ha

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/store"
)

// EpochFile is the name of the epoch list in a store directory.
const EpochFile = "epochFileCheckpoint"

// maxEpochs is what RocketMQ's handshake has room for.
const maxEpochs = 1000

// Epoch is the part of the log that one master wrote.
type Epoch struct {
	Epoch       int32
	StartOffset int64
	EndOffset   int64 // set by List only
}

// Epochs is a store's epoch list. Unlike RocketMQ's, it includes epochs without a byte: otherwise the next master
// would write in the name of the previous one. It is safe for concurrent use.
type Epochs struct {
	store *store.Store

	mu sync.Mutex
	// saved is the file's content. An epoch is saved before its bytes, so the last ones may start past the log's end.
	saved []Epoch
}

// OpenEpochs reads a store's epoch list. A store without one has no epochs.
func OpenEpochs(s *store.Store) (*Epochs, error) {
	e := &Epochs{store: s}
	// RocketMQ removes the file for a moment while it replaces it.
	for _, name := range []string{EpochFile, EpochFile + ".bak"} {
		b, err := s.FS().ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			e.saved, err = parseEpochs(string(b))
		}
		if err != nil {
			return nil, fmt.Errorf("ha: %s: %w; remove it, and a slave takes the list from its master", name, err)
		}
		break
	}
	return e, nil
}

// List returns the epochs of the log in order. The last one ends at the log's end.
func (e *Epochs) List() []Epoch {
	e.mu.Lock()
	defer e.mu.Unlock()
	end := e.store.LogEnd()
	list := slices.Clone(begunBy(e.saved, end))
	for i := range slices.Backward(list) {
		list[i].EndOffset, end = end, list[i].StartOffset
	}
	return list
}

// Last returns the newest epoch of the log, or 0.
func (e *Epochs) Last() int32 { return lastEpoch(e.List()).Epoch }

// begin starts an epoch at the log's end, unless it is the current one.
func (e *Epochs) begin(epoch int32) error {
	list := e.List()
	switch last := lastEpoch(list).Epoch; {
	case epoch < last:
		return fmt.Errorf("ha: cannot lead in epoch %d, the log has epoch %d; if the controller has lost its data, "+
			"stop the group and remove %s from every store", epoch, last, EpochFile)
	case epoch > last:
		list = append(list, Epoch{Epoch: epoch, StartOffset: e.store.LogEnd()})
	}
	return e.replace(list)
}

// replace saves a list without the epochs whose log files are deleted.
func (e *Epochs) replace(list []Epoch) error {
	expired := len(begunBy(list, e.store.MinCommitLogOffset()-1)) - 1
	list = list[max(0, expired, len(list)-maxEpochs):]
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.EqualFunc(list, e.saved, Epoch.same) {
		return nil
	}
	if err := e.store.WriteFile(EpochFile, formatEpochs(list)); err != nil {
		return fmt.Errorf("ha: save %s: %w", EpochFile, err)
	}
	e.saved = list
	return nil
}

func (e Epoch) same(other Epoch) bool {
	return e.Epoch == other.Epoch && e.StartOffset == other.StartOffset
}

// begunBy returns the epochs that start at or before an offset.
func begunBy(list []Epoch, offset int64) []Epoch {
	return list[:sort.Search(len(list), func(i int) bool { return list[i].StartOffset > offset })]
}

func lastEpoch(list []Epoch) Epoch {
	if len(list) == 0 {
		return Epoch{}
	}
	return list[len(list)-1]
}

// sharedEnd returns where the newest epoch that a slave shares with its master ends for either of them. Without one
// the epochs set no limit.
func sharedEnd(slave, master []Epoch) int64 {
	for _, e := range slices.Backward(slave) {
		switch i := slices.IndexFunc(master, e.same); {
		case i < 0:
		case i+1 < len(master):
			return min(e.EndOffset, master[i+1].StartOffset)
		default:
			return e.EndOffset
		}
	}
	return math.MaxInt64
}

func checkOrder(list []Epoch) error {
	before := Epoch{Epoch: -1}
	for _, e := range list {
		if e.Epoch <= before.Epoch || e.StartOffset < before.StartOffset {
			return fmt.Errorf("epoch %d at offset %d is out of order", e.Epoch, e.StartOffset)
		}
		before = e
	}
	return nil
}

// epochLines returns the file's entries and their checksum.
func epochLines(list []Epoch) (lines []byte, sum uint32) {
	for _, e := range list {
		lines = fmt.Appendf(lines, "%d-%d\n", e.Epoch, e.StartOffset)
	}
	return lines, crc32.ChecksumIEEE(lines) & math.MaxInt32
}

func formatEpochs(list []Epoch) []byte {
	lines, sum := epochLines(list)
	return fmt.Appendf(nil, "%d\n%d\n%s", len(list), sum, lines)
}

func parseEpochs(text string) (list []Epoch, err error) {
	lines := strings.Fields(strings.TrimPrefix(text, "\ufeff"))
	if len(lines) == 0 {
		return nil, nil
	}
	if len(lines) < 2 || lines[0] != strconv.Itoa(len(lines)-2) {
		return nil, fmt.Errorf("its first line %.20q is not the number of its entries", lines[0])
	}
	for _, line := range lines[2:] {
		left, right, _ := strings.Cut(line, "-")
		epoch, badEpoch := strconv.ParseInt(left, 10, 32)
		start, badStart := strconv.ParseInt(right, 10, 64)
		if badEpoch != nil || badStart != nil {
			return nil, fmt.Errorf("%.40q is not epoch-offset", line)
		}
		list = append(list, Epoch{Epoch: int32(epoch), StartOffset: start})
	}
	// RocketMQ on Windows sums its own line ends.
	entries, sum := epochLines(list)
	windows := crc32.ChecksumIEEE([]byte(strings.ReplaceAll(string(entries), "\n", "\r\n"))) & math.MaxInt32
	if !slices.Contains([]string{"0", fmt.Sprint(sum), fmt.Sprint(windows)}, lines[1]) {
		return nil, errors.New("its checksum is wrong")
	}
	return list, checkOrder(list)
}
