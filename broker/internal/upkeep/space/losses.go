// Package space counts the unread messages that retention deletes, warns in advance, and reports disk usage.
//
// A master counts just before each deletion, and saves the counts in a file that its slaves copy. Each count records the log
// offset that it has reached, so a deletion that is repeated after a kill or a failover does not count twice.
package space

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/diskuse"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/store"
)

const (
	file     = "wheelmqUnread.json"
	noticeMs = 24 * hourMs // how long a loss is reported after its last deletion
	maxRows  = 10_000
)

// Options configure a Service.
type Options struct {
	Store            *store.Store
	Dir              string // of the store; "" in memory
	Left             *lag.Left
	Config           persist.Dir
	Standby          func() bool
	Lite             func(topic string) bool
	MayHaveLeft      func(group, topic string) bool                          // the group's offsets in the topic can be deleted now; it must be quick
	PinLasts         func(pin store.Pin, below int64) (ms int64, known bool) // how long it still holds the log below an offset; may be nil
	Clock, WireClock clock.Clock
	Log              logrus.FieldLogger
}

type row struct {
	Loss  diskuse.Loss `json:"loss"`
	Total int64        `json:"total"` // with the losses that are no longer reported
	Below int64        `json:"below"` // the log offset that the count has reached
}

func (r row) reported(nowMs int64) bool { return r.Loss.Messages > 0 && nowMs-r.Loss.AtMs < noticeMs }

// A Service is safe for concurrent use.
type Service struct {
	opts  Options
	tasks *tasks.Group
	loop  *tasks.Loop
	saver *tasks.Saver

	forecasting sync.Mutex // one Forecast at a time
	counting    sync.Mutex // one Count at a time; guards closed
	closed      bool

	mu       sync.Mutex // guards the fields below
	rows     map[lag.Reading]row
	ofGroup  map[string][]row // the same rows, since lag asks for each of thousands of groups; "" has all
	marks    []mark
	warnings []finding.Finding
}

// New returns a Service that is not started.
func New(opts Options) *Service {
	s := &Service{opts: opts, tasks: tasks.New(opts.WireClock)}
	s.loop = s.tasks.NewLoop(func(context.Context) int64 { return s.Forecast() })
	s.saver = s.tasks.NewSaver(func() int64 { return 1000 }, func() error { return opts.Config.Save(file, s.list()) },
		func(err error) { opts.Log.WithError(err).Error("cannot save " + file + "; trying again") })
	var saved []row
	if err := opts.Config.Load(file, &saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		opts.Log.WithError(err).Warn("cannot read " + file + "; the counts of deleted unread messages are reset")
	}
	s.rows = byReading(saved)
	s.ofGroup = byGroup(s.rows)
	return s
}

func byGroup(rows map[lag.Reading]row) map[string][]row {
	groups := map[string][]row{"": slices.Collect(maps.Values(rows))}
	for of, r := range rows {
		groups[of.Group] = append(groups[of.Group], r)
	}
	return groups
}

func byReading(list []row) map[lag.Reading]row {
	rows := make(map[lag.Reading]row)
	for _, r := range list {
		rows[lag.Reading{Group: r.Loss.Group, Topic: r.Loss.Topic}] = r
	}
	return rows
}

func (s *Service) list() []row {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq([]row{}, maps.Values(s.rows))
}

// Start begins to look ahead.
func (s *Service) Start() {
	s.saver.Start()
	s.loop.Start()
}

// Close saves the counts. No count follows, because the services that it reads close next.
func (s *Service) Close() error {
	s.counting.Lock()
	defer s.counting.Unlock()
	s.closed = true
	return errors.Join(s.tasks.Close(), s.Save())
}

// Save writes the counts if they have changed.
func (s *Service) Save() error { return s.saver.Save() }

// Changes grows when the result of Export changes.
func (s *Service) Changes() int64 { return s.saver.Changes() }

// Export returns the counts for a slave.
func (s *Service) Export() ([]byte, error) { return json.Marshal(s.list()) }

// Import takes the master's counts.
func (s *Service) Import(body []byte) error {
	var list []row
	if err := json.Unmarshal(body, &list); err != nil {
		return fmt.Errorf("the master's %s: %w", file, err)
	}
	s.edit(func() { s.rows = byReading(list) })
	return nil
}

// edit changes the rows, and saves them if they differ.
func (s *Service) edit(change func()) {
	s.mu.Lock()
	before := maps.Clone(s.rows)
	change()
	same := maps.Equal(before, s.rows)
	if !same {
		s.ofGroup = byGroup(s.rows)
	}
	s.mu.Unlock()
	if !same {
		s.saver.Touch()
		_ = s.Save() // the saver reports a failure, and tries again
	}
}

// Count implements store.Options.BeforeExpiry.
func (s *Service) Count(setting string, below func(topic string) int64) {
	s.counting.Lock()
	defer s.counting.Unlock()
	if s.closed || s.opts.Standby() {
		return
	}
	from, now := make(map[lag.Reading]int64), clock.WallMillis(s.opts.Clock)
	for of, r := range byReading(s.list()) {
		from[of] = r.Below
	}
	lost := s.unread(from, below)
	s.edit(func() {
		if len(s.rows)+len(lost) > maxRows {
			maps.DeleteFunc(s.rows, func(_ lag.Reading, r row) bool { return !r.reported(now) })
		}
		for of, unread := range lost {
			old, known := s.rows[of]
			loss := diskuse.Loss{Group: of.Group, Topic: of.Topic, Messages: unread.Messages, AtMs: now, Setting: setting}
			if old.reported(now) {
				loss.Messages += old.Loss.Messages
			} else {
				s.opts.Log.Warn(loss)
			}
			if known || len(s.rows) < maxRows { // further losses stand only in the log
				s.rows[of] = row{Loss: loss, Total: old.Total + unread.Messages, Below: below(of.Topic)}
			}
		}
	})
}

func (s *Service) unread(from map[lag.Reading]int64, below func(topic string) int64) map[lag.Reading]lag.Unread {
	found, err := s.opts.Left.Unread(from, below, clock.WallMillis(s.opts.Clock))
	if err != nil {
		s.opts.Log.WithError(err).Error("the count of unread messages is incomplete")
	}
	return found
}

// Accept ends the report of a group's losses, and returns the number of their messages. A slave keeps its master's counts.
func (s *Service) Accept(group string) (messages int64) {
	if s.opts.Standby() {
		return 0
	}
	s.edit(func() {
		for of, r := range s.rows {
			if of.Group == group && r.reported(clock.WallMillis(s.opts.Clock)) {
				messages += r.Loss.Messages
				r.Loss.Messages = 0
				s.rows[of] = r
			}
		}
	})
	return messages
}

// DeleteGroup implements processor.GroupRows.
func (s *Service) DeleteGroup(name string) {
	s.forget(func(of lag.Reading) bool { return of.Group == name })
}

// DeleteTopic implements processor.TopicRows.
func (s *Service) DeleteTopic(name string) {
	s.forget(func(of lag.Reading) bool { return of.Topic == name })
}

// DeleteOffsets forgets a topic that a group no longer reads.
func (s *Service) DeleteOffsets(group, topic string) {
	s.forget(func(of lag.Reading) bool { return of == lag.Reading{Group: group, Topic: topic} })
}

// forget drops losses, and the warnings that would otherwise last until the next forecast.
func (s *Service) forget(gone func(lag.Reading) bool) {
	s.edit(func() {
		maps.DeleteFunc(s.rows, func(of lag.Reading, _ row) bool { return gone(of) })
		s.warnings = slices.DeleteFunc(s.warnings, func(f finding.Finding) bool {
			return f.Kind == finding.UnreadAtRisk && gone(lag.Reading{Group: f.Group, Topic: f.Topic})
		})
	})
}

// Losses returns the reported losses of a group, or for "" of all groups, the largest first.
func (s *Service) Losses(group string) (list []diskuse.Loss) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.ofGroup[group] {
		if r.reported(clock.WallMillis(s.opts.Clock)) {
			list = append(list, r.Loss)
		}
	}
	slices.SortFunc(list, func(a, b diskuse.Loss) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	return list
}

// Findings returns a master's losses, and the warnings of the last forecast.
func (s *Service) Findings() (list []finding.Finding) {
	if losses := s.Losses(""); !s.opts.Standby() {
		for _, l := range losses {
			list = append(list, s.about(l.Group, l.Topic, finding.UnreadDeleted.Found(l.String(),
				"raise that setting or add space, and let the consumers keep up; "+
					"have the producers resend the required messages, then run wheelmq disk accept-loss "+plaintext.ShellWord(l.Group),
			)))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return append(list, s.warnings...)
}

// about completes a finding. What the groups of light queues miss is only a note, because those are devices, of which some are
// always offline.
func (s *Service) about(group, topic string, f finding.Finding) finding.Finding {
	if group == lightname.Prefix {
		f.Severity = finding.Note
	} else if s.opts.MayHaveLeft(group, topic) {
		f.Cure = fmt.Sprintf("if the group no longer reads this topic, run wheelmq offsets delete %s %s --yes; otherwise, %s",
			plaintext.ShellWord(group), plaintext.ShellWord(topic), f.Cure)
	}
	return f.About(group, topic)
}

// Table returns the metric of the losses.
func (s *Service) Table() *scrape.Table {
	return &scrape.Table{
		Labels: []string{"topic", "consumer_group"},
		Columns: []scrape.Column{{
			Kind: scrape.Counter, Name: "wheelmq_unread_deleted_messages_total", Help: "Messages deleted by retention before the group consumed them.",
		}},
		Read: func(rows *scrape.Rows) {
			for _, r := range s.list() {
				rows.Add([]string{plaintext.Label(r.Loss.Topic), plaintext.Label(r.Loss.Group)}, float64(r.Total))
			}
		},
	}
}
