package space

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/carried"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	minuteMs, hourMs = 60_000, 3_600_000
	never            = math.MaxInt64 / 4 // a time from now that sums cannot overflow

	ageAheadMs, growthAheadMs = 24 * hourMs, 6 * hourMs // how far a forecast looks
	steps, stepMs             = 3, 5 * minuteMs         // the growth is the least of these steps, so that a burst does not count
	nearRatio                 = 0.05                    // a disk this close to its limit is filling
	keepsUpMs                 = 5000                    // a group with younger messages is in no danger
	pauseFactor               = 50                      // a forecast rests this many times as long as it has worked
)

// A mark is the bytes that the disk had taken until a time, including the log files deleted since.
type mark struct{ atMs, bytes int64 }

// An outlook says when log files will go. Its results are ms from now.
type outlook struct {
	store.Retention
	region.Space
	store  *store.Store
	nowMs  int64
	growth float64 // bytes per ms
	limit  float64 // the ratio at which trouble begins
	near   float64 // the ratio from which the disk counts as filling
	forces bool    // that trouble is early deletion, not refusal
}

func (s *Service) outlook(space region.Space) *outlook {
	st := s.opts.Store
	o := &outlook{Retention: st.RetentionOn(space), Space: space, store: st, nowMs: clock.WallMillis(s.opts.Clock)}
	o.limit, o.forces = o.WarnRatio, o.ForceEnabled && !o.Keep && o.ForceRatio <= o.WarnRatio
	if o.forces {
		o.limit = o.ForceRatio
	}
	o.near = o.limit - nearRatio
	if o.ForceRatio > st.Retention().ForceRatio {
		// Five percent of a large disk can be many times the free space at which the raised limit lies.
		o.near = max(o.near, o.limit-(1-o.limit)/2)
	}
	// A log file takes its space at once, so the last term spreads that over the time of its writing.
	o.growth = s.growth(mark{s.opts.Clock.NowMillis(), space.Used + st.MinCommitLogOffset() + st.LogEnd()%st.CommitLogFileSize()})
	return o
}

func (s *Service) growth(now mark) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.marks); n == 0 || now.atMs-s.marks[n-1].atMs >= stepMs {
		s.marks = append(s.marks[max(0, n-steps):], now)
	}
	if len(s.marks) <= steps {
		return 0
	}
	least := math.Inf(1)
	for i, m := range s.marks[1:] {
		least = min(least, float64(m.bytes-s.marks[i].bytes)/float64(m.atMs-s.marks[i].atMs))
	}
	return max(0, least)
}

// fullIn returns when the disk passes its limit although all log files before that of an offset are gone.
func (o *outlook) fullIn(logOffset int64) int64 {
	freed := logOffset - logOffset%o.store.CommitLogFileSize() - o.store.MinCommitLogOffset()
	room := o.limit*float64(o.Used+o.Free) - float64(o.Used-freed)
	if room <= 0 {
		return 0
	}
	return int64(min(room/o.growth, never))
}

// expiresIn returns when the log file of an offset expires. The result is negative if it has.
func (o *outlook) expiresIn(logOffset int64) int64 {
	if age, ok := o.store.FileAge(logOffset); ok && !o.Keep {
		return o.ReservedMs - age
	}
	return never
}

// dueIn returns when retention deletes a file that expires in some ms.
func (o *outlook) dueIn(ms int64) int64 {
	return o.NextDeletion(o.nowMs+max(0, ms), o.Ratio()) - o.nowMs
}

// endOf returns the end of the first log files that meet a condition. The file that is being written never does.
func (o *outlook) endOf(meets func(logOffset int64) bool) int64 {
	first, size := o.store.MinCommitLogOffset(), o.store.CommitLogFileSize()
	return first + size*int64(sort.Search(int((o.store.LogEnd()-first)/size), func(i int) bool { return !meets(first + int64(i)*size) }))
}

// goesIn returns when and why retention deletes the log file of an offset, or never if that is far ahead.
func (o *outlook) goesIn(logOffset int64) (ms int64, setting string) {
	byAge, byDisk := o.dueIn(o.expiresIn(logOffset)), o.fullIn(logOffset)
	switch {
	case o.forces && byDisk < min(byAge, growthAheadMs):
		return byDisk, store.ByDisk
	case byAge < ageAheadMs:
		return byAge, store.ByLogTime
	}
	return never, ""
}

// summary says how full the disk is, and whether that needs attention.
func (o *outlook) summary() (text string, filling bool) {
	disk := "the disk"
	if dir := o.store.LogDisk(); dir != "" {
		disk = "the disk of " + dir
	}
	text = fmt.Sprintf("%s is %.0f %% full, and above %.0f %% sends are rejected", disk, o.Ratio()*100, o.WarnRatio*100)
	if o.forces && o.Ratio() <= o.WarnRatio {
		text = fmt.Sprintf("%s is %.0f %% full, and above %.0f %% the oldest messages are deleted early", disk, o.Ratio()*100, o.limit*100)
	}
	ms := o.fullIn(o.endOf(func(at int64) bool { return o.expiresIn(at) <= o.fullIn(at) }))
	if ms > 0 && ms < min(growthAheadMs, o.ReservedMs) {
		return fmt.Sprintf("%s, which at this rate begins in %s", text, roughly(ms)), true
	}
	return text, o.Ratio() >= o.near
}

func roughly(ms int64) string {
	if ms >= 90*minuteMs {
		return "about " + plural.Count((ms+hourMs/2)/hourMs, "hour")
	}
	return "about " + plural.Count(max(1, ms/minuteMs), "minute")
}

// Wake has the loop call Forecast.
func (s *Service) Wake() { s.loop.Wake() }

// Forecast renews the warnings, and returns the pause before the next time.
func (s *Service) Forecast() (pauseMs int64) {
	s.forecasting.Lock()
	defer s.forecasting.Unlock()
	began := s.opts.WireClock.NowMillis()
	var warnings []finding.Finding
	if space, err := s.opts.Store.LogSpace(); err == nil { // the store reports a disk that does not answer
		s.measureStore(space)
		o := s.outlook(space)
		if text, filling := o.summary(); filling {
			warnings = append(warnings, finding.DiskFilling.Found(text, "add disk space, or run wheelmq disk to see how to free some"))
		}
		warnings = slices.Concat(warnings, s.otherDiskFilling(space), s.atRisk(o))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warnings = warnings
	return max(s.opts.Store.Retention().IntervalMs, min(pauseFactor*(s.opts.WireClock.NowMillis()-began), stepMs))
}

// otherDiskFilling watches the disks besides that of the log. Nothing is deleted early for them, so only rejection is ahead.
func (s *Service) otherDiskFilling(log region.Space) []finding.Finding {
	dir, space, err := s.opts.Store.FullestBesidesLog()
	if err != nil || dir == "" || space == log { // the queues may share the volume of the log
		return nil
	}
	limit := s.opts.Store.RetentionOn(space).WarnRatio
	if space.Ratio() < limit-min(nearRatio, (1-limit)/2) {
		return nil
	}
	return []finding.Finding{finding.DiskFilling.Found(
		fmt.Sprintf("the disk of %s is %.0f %% full, and above %.0f %% sends are rejected", dir, space.Ratio()*100, limit*100),
		"add space to that disk, or delete other programs' files from it; the commit log is on another disk")}
}

// measureStore tells the store its size, but only when that decides whether the disk ratios apply: it visits every file.
func (s *Service) measureStore(space region.Space) {
	st := s.opts.Store
	if r := st.Retention(); s.opts.Dir == "" || r.AmpleFreeBytes == 0 || space.Free <= r.AmpleFreeBytes || space.Ratio() < r.ForceRatio-nearRatio {
		return
	}
	if float64(st.LogEnd()-st.MinCommitLogOffset()) >= (1-st.Retention().ForceRatio)*float64(space.Used+space.Free) {
		return // the log alone puts the ratios into force, as on a dedicated disk
	}
	sizes, err := s.fileSizes(space.Used)
	if err != nil {
		s.opts.Log.WithError(err).Warn("cannot measure the size of the store")
		return
	}
	var others int64
	for name, size := range sizes {
		if name != store.CommitLogDir && name != carried.Dir && name != stageDir {
			others += size
		}
	}
	st.SetOtherBytes(others)
}

// endangered returns the log offset below which the messages of each topic go soon, and the same for the log's files.
func (o *outlook) endangered() (below func(topic string) int64, logEnd int64) {
	logEnd = o.endOf(func(at int64) bool {
		ms, _ := o.goesIn(at)
		return ms < never
	})
	own := make(map[string]int64)
	return func(topic string) int64 {
		rule, _ := o.store.RuleOf(topic)
		if _, known := own[topic]; !known && rule.ReserveMs > 0 {
			own[topic] = o.store.StoredBefore(topic, o.nowMs-rule.ReserveMs+min(ageAheadMs, rule.ReserveMs/2))
		}
		if rule.ReserveMs > o.ReservedMs || logEnd == o.store.MinCommitLogOffset() {
			return own[topic]
		}
		return max(own[topic], logEnd)
	}, logEnd
}

// atRisk warns of the groups whose oldest unread message goes soon.
func (s *Service) atRisk(o *outlook) (list []finding.Finding) {
	below, logEnd := o.endangered()
	if s.opts.Standby() || (logEnd == o.store.MinCommitLogOffset() && len(o.store.TopicRules()) == 0) {
		return nil
	}
	for of, unread := range s.unread(nil, below) {
		waited := o.nowMs - unread.StoredMs
		left, setting := o.goesIn(unread.LogOffset)
		rule, _ := o.store.RuleOf(of.Topic)
		if rule.ReserveMs > 0 && (rule.ReserveMs > o.ReservedMs || unread.LogOffset >= logEnd || rule.ReserveMs-waited < left) {
			left, setting = rule.ReserveMs-waited, store.ByTopicTime
		}
		behind := waited >= max(left, keepsUpMs) || (setting == store.ByDisk && waited >= steps*stepMs)
		if behind && unread.StoredMs > 0 {
			list = append(list, s.about(of.Group, of.Topic, finding.UnreadAtRisk.Found(
				fmt.Sprintf("at this rate, unread messages of consumer group %s in %s will be deleted in %s because of %s: %d at risk",
					of.Group, of.Topic, roughly(left), setting, unread.Messages), o.cure(of, setting, rule, s.opts.Lite(of.Topic)))))
		}
	}
	slices.SortFunc(list, func(a, b finding.Finding) int { return cmp.Compare(a.Evidence, b.Evidence) })
	return list
}

// cure advises a time that puts the messages beyond the forecast.
func (o *outlook) cure(of lag.Reading, setting string, rule store.TopicRule, lite bool) string {
	switch setting {
	case store.ByTopicTime:
		hours := (rule.ReserveMs+min(2*rule.ReserveMs, 2*ageAheadMs))/hourMs + 1
		if lite && hours*hourMs > o.ReservedMs { // a lite topic cannot outlive the log
			return fmt.Sprintf("let the consumers catch up, or run wheelmq config set fileReservedTime=%d and then wheelmq topics set %s --set reserve.time=%dh",
				hours, plaintext.ShellWord(of.Topic), hours)
		}
		return fmt.Sprintf("let the consumers catch up, or keep the messages longer with wheelmq topics set %s --set reserve.time=%dh",
			plaintext.ShellWord(of.Topic), hours)
	case store.ByLogTime:
		age, _ := o.store.FileAge(o.store.MinCommitLogOffset())
		return fmt.Sprintf("let the consumers catch up, or keep the messages longer with wheelmq config set fileReservedTime=%d",
			(max(age, o.ReservedMs)+2*ageAheadMs)/hourMs)
	}
	return "let the consumers catch up, add disk space, or run wheelmq disk to see how to free some"
}
