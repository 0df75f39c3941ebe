package store

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/disk/logdir"
	"github.com/wheelmq/wheelmq/store/region"
)

// fullRetryMs is the interval of checks while the disk is full.
const fullRetryMs = 1000

// setFull refuses clients' records from now on, and a master's records from the log offset copyBelow on.
func (s *Store) setFull(why string, copyBelow int64) {
	s.copyBelow.Store(copyBelow)
	if s.full.Swap(&why) == nil && !s.closing() {
		if strings.HasPrefix(why, MemoryFull) {
			s.opts.Log.Error(why)
		} else {
			s.opts.Log.WithFields(logrus.Fields{"reason": why, "reserve": s.reserve.left()}).
				Error("the disk is full: clients' messages are rejected, due messages are delivered while the reserve lasts")
		}
		s.clean.Wake()
	}
}

func (s *Store) clearFull() {
	if why := s.full.Swap(nil); why != nil && strings.HasPrefix(*why, MemoryFull) {
		s.opts.Log.Info("memory is available again: accepting messages")
	} else if why != nil {
		s.opts.Log.Info("disk space is available again: accepting messages")
	}
}

// fullReason returns why the disk counts as full, or "".
func (s *Store) fullReason() string {
	if why := s.full.Load(); why != nil {
		return *why
	}
	return ""
}

// noSpace marks the disk as full if err is ErrNoSpace.
func (s *Store) noSpace(err error) {
	if errors.Is(err, region.ErrNoSpace) {
		s.setFull(fmt.Sprintf("the disk of %s is full: %v", s.diskOf(err), err), 0)
	}
}

// diskOf returns the directory that stands for the disk on which a write has failed. The error's path decides, because free
// bytes do not: a log file needs far more than a queue file, and a quota does not show in them.
func (s *Store) diskOf(err error) string {
	for _, name := range []string{CommitLogDir, ConsumeQueueDir, IndexDir} {
		if volume, own := s.volume(name); own && strings.Contains(err.Error(), " "+volume.Root+string(filepath.Separator)) {
			return s.nameOf(name, volume)
		}
	}
	return s.opts.Dir
}

// nameOf returns the path by which an operator knows a volume: that of storePathCommitLog, not that of the link to it.
func (s *Store) nameOf(dir string, volume region.OS) string {
	if dir == CommitLogDir {
		return cmp.Or(logdir.Target(s.opts.Dir), volume.Root)
	}
	return volume.Root
}

// LogDisk returns the directory of the log if that has a disk of its own, or else "".
func (s *Store) LogDisk() string {
	if volume, own := s.volume(CommitLogDir); own {
		return s.nameOf(CommitLogDir, volume)
	}
	return ""
}

// spareLoop creates the next log file. It is separate from prepareLoop, which must not wait for a sync.
func (s *Store) spareLoop() {
	for s.commitLog.want.Await(s.stop) {
		s.noSpace(s.makeSpare()) // cleanLoop retries and logs errors
	}
}

// makeSpare creates the next log file unless it exists. It first records how far the log is likely to fit on the disk, so that
// puts need not wait for the creation.
func (s *Store) makeSpare() error {
	const roomyFiles = 4
	l := s.commitLog
	var below int64
	end := l.end.Load()
	if space, err := s.LogSpace(); err == nil { // checkSpace reports the error
		below = end + space.Free - roomyFiles*l.fileSize
		if yielding := s.yielding.Load(); yielding != nil && s.LogDisk() == "" {
			below -= (*yielding)() // that space is not free yet
		}
	}
	l.roomyBelow.Store(below)
	err := l.makeSpare()
	if err != nil {
		l.roomyBelow.Store(0)
	}
	return err
}

// CheckSpace checks the disk immediately. Call Start first.
func (s *Store) CheckSpace() {
	if s.closing() {
		return
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { s.breakOnFault(recover()) }()
	s.checkSpace()
}

// checkSpace restores the spare and the reserve. The disk is full if that fails or usage exceeds WarnRatio.
func (s *Store) checkSpace() {
	s.spaceMu.Lock()
	defer s.spaceMu.Unlock()
	end := s.LogEnd() // read first, so that the measured usage includes the spare for this offset
	err := s.makeSpare()
	if err == nil {
		err = s.reserve.fill()
	}
	if err != nil {
		if errors.Is(err, region.ErrNoSpace) {
			s.noSpace(err)
		} else if !s.closing() {
			s.opts.Log.WithError(err).Error("cannot preallocate a file")
		}
		return
	}
	if why := s.memoryShortage(); why != "" {
		s.setFull(why, 0)
		return
	}
	dir, space, err := s.fullestDisk()
	if errors.Is(err, region.ErrNoSpace) {
		s.noSpace(err)
		return
	}
	if err != nil {
		s.opts.Log.WithError(err).Warn("cannot read the disk's free space")
		s.clearFull()
		return
	}
	if used := space.Ratio(); s.excess(space) > 0 {
		s.setFull(fmt.Sprintf("the disk of %s is %.1f %% full, more than diskSpaceWarningLevelRatio %.0f %% (%d bytes free)",
			dir, used*100, s.retention.Load().WarnRatio*100, space.Free), s.copyLimit(end, space))
		return
	}
	s.clearFull()
}

// copyLimit returns the log offset below which a slave may copy its master's log while its disk is above WarnRatio.
//
// A slave that stopped at the ratio could stay full forever. Only the master's log tells it that a pin has ended, and a master
// that needs its acknowledgment cannot even deliver the message that holds the pin. But a master with more room still accepts
// sends, so the slave must stop somewhere. It may finish its current log file, whose space is already allocated, and begin
// further files while half of the space above the ratio stays free. It stops entirely when less than a quarter of a log file is
// free, which is about what the queue entries of one file can take. That keeps the spare and the reserve for the day it leads.
func (s *Store) copyLimit(end int64, space region.Space) int64 {
	size := s.commitLog.fileSize
	if space.Free < size/4 {
		return 0
	}
	kept := max(size/4, int64(float64(space.Used+space.Free)*(1-s.RetentionOn(space).WarnRatio)/2))
	return ((end+size-1)/size + max(0, space.Free-kept)/size) * size
}

// RetentionOn returns the retention settings with the ratios that apply to a disk. They are higher than the configured ones if
// other programs have filled most of a large disk, as on a laptop; see Retention.AmpleFreeBytes.
func (s *Store) RetentionOn(space region.Space) Retention {
	r, total := s.Retention(), space.Used+space.Free
	if r.AmpleFreeBytes <= 0 || total <= 0 {
		return r
	}
	logBytes := int64(len(*s.commitLog.files.Load())) * s.commitLog.fileSize
	_, carried := s.Carried()
	free := max(r.AmpleFreeBytes, logBytes+carried+s.otherBytes.Load())
	r.ForceRatio = max(r.ForceRatio, region.Space{Used: total - free, Free: free}.Ratio())
	if r.ForceEnabled && !r.Keep {
		// Deletion must get its turn first, or sends would be rejected whenever a new log file is allocated. A third of the free
		// space is also what separates the default ratios.
		free -= min(free/3, max(0, logBytes+carried-s.commitLog.fileSize))
	}
	r.WarnRatio = max(r.WarnRatio, region.Space{Used: total - free, Free: free}.Ratio())
	return r
}

// SetOtherBytes tells RetentionOn the size of the store's directory without the log and the carried files. Measuring it is slow,
// and it includes the files of other services.
func (s *Store) SetOtherBytes(n int64) { s.otherBytes.Store(n) }

// excess returns by how much a disk's usage exceeds the ratio at which sends are rejected. Below that ratio it is negative.
func (s *Store) excess(space region.Space) float64 {
	return space.Ratio() - s.RetentionOn(space).WarnRatio
}

// onDisk reports whether the store lies in Dir.
func (o *Options) onDisk() bool { return o.FS == nil && o.Memory == nil }

// volume returns the file system of a directory of the store, if that is not the root's.
func (s *Store) volume(dir string) (volume region.OS, own bool) {
	if !s.opts.onDisk() {
		return volume, false
	}
	return region.OS{Root: s.opts.Dir}.Volume(dir)
}

// LogSpace returns the usage of the disk that holds the log. Deleting log files frees only that disk.
func (s *Store) LogSpace() (region.Space, error) {
	if volume, own := s.volume(CommitLogDir); own {
		return volume.Space()
	}
	return s.rootSpace()
}

// CountAsFree names a cache in the store's directory that deletes itself before the disk is full. Its bytes count as free space,
// so it causes neither an early deletion nor a rejected send.
func (s *Store) CountAsFree(bytes func() int64) { s.yielding.Store(&bytes) }

// rootSpace returns the usage of the disk that holds the store's directory, without the cache of CountAsFree.
func (s *Store) rootSpace() (region.Space, error) {
	bytes := s.yielding.Load()
	if bytes == nil {
		return s.fs.Space()
	}
	before := (*bytes)()
	space, err := s.fs.Space()
	if err != nil {
		return space, err
	}
	free := min(max(before, (*bytes)()), space.Used) // a file may have come or gone meanwhile
	return region.Space{Used: space.Used - free, Free: space.Free + free}, nil
}

// fullestDisk returns the usage and directory of the disk that is closest to its limit, among those that puts write to.
func (s *Store) fullestDisk() (dir string, space region.Space, err error) {
	dir, space, err = s.FullestBesidesLog()
	log, logErr := s.LogSpace()
	if err := errors.Join(err, logErr); err != nil || (dir != "" && s.excess(space) >= s.excess(log)) {
		return dir, space, err
	}
	return cmp.Or(s.LogDisk(), s.opts.Dir), log, nil
}

// FullestBesidesLog is fullestDisk without the disk of the log. dir is "" if the store has no other.
func (s *Store) FullestBesidesLog() (dir string, space region.Space, err error) {
	if _, apart := s.volume(CommitLogDir); apart {
		dir = s.opts.Dir
		if space, err = s.rootSpace(); err != nil {
			return dir, space, err
		}
	}
	for _, name := range []string{ConsumeQueueDir, IndexDir} {
		volume, own := s.volume(name)
		if !own {
			continue
		}
		other, err := volume.Space()
		if err != nil {
			return dir, space, err
		}
		if dir == "" || s.excess(other) > s.excess(space) {
			dir, space = volume.Root, other
		}
	}
	return dir, space, nil
}

// WriteFile replaces a small file, freeing the reserve on a full disk. After an error the old file remains.
func (s *Store) WriteFile(name string, b []byte) error {
	return s.withReserve(func() error { return s.fs.WriteFile(name, b) })
}

// LendReserve lets create make a file of up to maxBytes on a full disk. The file takes a quarter of the reserve at most.
func (s *Store) LendReserve(create func(maxBytes int) error) error {
	return s.withReserve(func() error { return create(s.reserve.size * reservePieces / 4) })
}

// withReserve repeats a write that lacks space, and frees a piece of the reserve each time.
func (s *Store) withReserve(write func() error) error {
	for {
		err := write()
		if !errors.Is(err, region.ErrNoSpace) {
			return err
		}
		s.noSpace(err)
		if released, failed := s.reserve.release(); !released || failed != nil {
			return errors.Join(err, failed)
		}
	}
}
