package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/diskuse"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// The lengths of the rankings.
const maxItems, maxFiles = 20, 6

// Usage measures the disk, and ranks the given estimates. Usage reads all directories of the store.
func (s *Service) Usage(topics, pending []diskuse.Item, pin store.Pinner) (diskuse.Usage, error) {
	space, err := s.opts.Store.LogSpace()
	if errors.Is(err, region.ErrNoSpace) { // by a fault rule
		// A store in memory may report no used bytes, and would then look empty.
		space.Used = max(space.Used, s.opts.Store.LogEnd()-s.opts.Store.MinCommitLogOffset(), 1)
	} else if err != nil {
		return diskuse.Usage{}, fmt.Errorf("measure the disk: %w", err)
	}
	o := s.outlook(space)
	sizes, err := s.fileSizes(o.Used)
	all := total(pending)
	for i, item := range pending {
		// Far timers may have outlived the log, from which the estimates come.
		pending[i].Bytes = cmp.Or(item.Bytes, max(all.Bytes, sizes["timer"])/max(1, all.Messages)*item.Messages)
	}
	u := diskuse.Usage{UsedBytes: o.Used, FreeBytes: o.Free, Pending: ranked(maxItems, pending)}
	u.Summary, _ = o.summary()
	for _, other := range s.otherDiskFilling(space) {
		u.Summary += "; " + other.Evidence
	}
	others := o.Used
	for name, bytes := range sizes {
		if name == stageDir {
			u.Files = append(u.Files, diskuse.Item{Name: "timerstage, which counts as free space", Bytes: bytes})
			continue
		}
		u.Files = append(u.Files, diskuse.Item{Name: name, Bytes: bytes})
		others -= bytes
	}
	u.Files = ranked(maxFiles, append(u.Files, diskuse.Item{Name: "other programs' files", Bytes: others}))
	_, carried := o.store.Carried()
	stored := o.store.LogEnd() - o.store.MinCommitLogOffset() + carried
	if hidden := stored - total(topics).Bytes; hidden > stored/4 { // less may be the error of the estimates
		topics = append(topics, diskuse.Item{Name: "purged, expired or deleted messages", Bytes: hidden})
	}
	u.Topics = ranked(maxItems, topics)
	u.Remedies = ranked(maxItems, append(s.logRemedies(o, pin),
		diskuse.Item{Name: "remove other programs' files", Bytes: others, AtMs: o.nowMs},
		diskuse.Item{Name: "shorten the reserve.time of the topics that outlive the log", Bytes: carried, AtMs: o.nowMs}))
	return u, err
}

// logRemedies says what waiting, a shorter fileReservedTime and the end of a pin would free of the log.
func (s *Service) logRemedies(o *outlook, oldestPin store.Pinner) (list []diskuse.Item) {
	first, size := o.store.MinCommitLogOffset(), o.store.CommitLogFileSize()
	limit, reached := o.store.LogEnd()/size*size, first
	if pin, ok := oldestPin(); ok && pin.CommitLogOffset < limit {
		pinned := max(first, pin.CommitLogOffset/size*size)
		item := diskuse.Item{
			Name: "unpin log files, so that they can expire: " + pin.What, Bytes: limit - pinned, Messages: s.cost(limit, o.ReservedMs),
		}
		pinAge, _ := o.store.FileAge(pinned)
		if age, ok := o.store.FileAge(limit - 1); ok && max(0, age, pinAge) < pin.LastsMs { // an older pin has no known end
			item.AtMs = o.nowMs - age + pin.LastsMs
		}
		if item.AtMs != 0 && s.opts.PinLasts != nil { // so far it is only an upper bound
			if ms, known := s.opts.PinLasts(pin, limit); known {
				item.AtMs = o.nowMs + ms
			}
		}
		list = append(list, item)
		limit = pinned
	}
	offer := func(name string, reservedMs, inMs int64) {
		end := min(limit, o.endOf(func(at int64) bool { return o.expiresIn(at)-o.ReservedMs+reservedMs <= inMs }))
		if end <= reached || o.Keep {
			return
		}
		reached = end
		list = append(list, diskuse.Item{Name: name, Bytes: end - first, Messages: s.cost(end, reservedMs), AtMs: o.nowMs + inMs})
	}
	offer("wait for the oldest log files to expire", o.ReservedMs, o.dueIn(o.expiresIn(first)))
	reached = o.endOf(func(at int64) bool { return o.expiresIn(at) <= o.dueIn(0) })
	for hours := o.ReservedMs / hourMs / 2; hours > 0; hours /= 2 {
		offer(fmt.Sprintf("wheelmq config set fileReservedTime=%d", hours), hours*hourMs, o.dueIn(0))
	}
	return list
}

// cost counts the unread messages that would go with the log below an offset, if the log were kept for reservedMs.
func (s *Service) cost(below, reservedMs int64) (messages int64) {
	for of, unread := range s.unread(nil, func(string) int64 { return below }) {
		if rule, _ := s.opts.Store.RuleOf(of.Topic); rule.ReserveMs <= reservedMs {
			messages += unread.Messages
		}
	}
	return messages
}

// ranked returns the largest items in order, and one item for the rest.
func ranked(most int, items []diskuse.Item) []diskuse.Item {
	items = slices.DeleteFunc(append([]diskuse.Item{}, items...), func(i diskuse.Item) bool { return i.Bytes <= 0 && i.Messages == 0 })
	slices.SortFunc(items, func(a, b diskuse.Item) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name)) })
	if len(items) > most {
		return append(items[:most], total(items[most:]))
	}
	return items
}

func total(items []diskuse.Item) diskuse.Item {
	sum := diskuse.Item{Name: "all the others"}
	for _, item := range items {
		sum.Bytes += item.Bytes
		sum.Messages += item.Messages
	}
	return sum
}
