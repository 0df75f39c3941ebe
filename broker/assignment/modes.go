package assignment

import (
	"errors"
	"io/fs"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
)

// Values of RocketMQ's MessageRequestMode.
const (
	ModePull = "PULL"
	ModePop  = "POP"
)

const modesFile = "messageRequestMode.json"

// ModesOptions configure Modes.
type ModesOptions struct {
	Config  persist.Dir    // directory of messageRequestMode.json; nil disables saving
	Journal change.Journal // takes the changes; nil writes the file at each
	Log     logrus.FieldLogger
	// Default and DefaultShare are the initial arguments of SetDefault.
	Default      string
	DefaultShare int32
}

// table maps topic and group to a mode. It is copied on write.
type table = map[string]map[string]remoting.MessageRequestMode

// Modes stores whether groups pull or pop (request codes 400 to 402). It is safe for concurrent use.
type Modes struct {
	opts     ModesOptions
	defaults atomic.Pointer[defaultMode]
	table    atomic.Pointer[table]
	file     persist.File
	baseOf   *func(group string) string // nil before Inherit; a pointer keeps Modes comparable

	mu    sync.Mutex // serialises changes
	edits int64
}

// NewModes loads the table. An unreadable file is logged and ignored, so that the broker still starts.
func NewModes(opts ModesOptions) *Modes {
	if opts.Journal == nil {
		opts.Journal = change.NoJournal{}
	}
	m := &Modes{opts: opts}
	m.table.Store(&table{})
	m.SetDefault(opts.Default, opts.DefaultShare)
	if opts.Config == nil {
		return m
	}
	var file remoting.MessageRequestModes
	switch err := opts.Config.Load(modesFile, &file); {
	case err == nil && file.Table != nil:
		m.table.Store(&file.Table)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		opts.Log.WithError(err).Error("cannot read " + modesFile + "; all groups use the default mode")
	}
	return m
}

type defaultMode struct {
	mode  string
	share int32
}

// SetDefault sets defaultMessageRequestMode and defaultPopShareQueueNum.
func (m *Modes) SetDefault(mode string, share int32) { m.defaults.Store(&defaultMode{mode, share}) }

// Inherit gives a group without a mode of its own that of the group which baseOf names. Call it before Get.
func (m *Modes) Inherit(baseOf func(group string) string) { m.baseOf = &baseOf }

// Get returns a group's mode for a topic. Retry topics default to PULL: a pop reads them with the original topic.
func (m *Modes) Get(topic, group string) remoting.MessageRequestMode {
	groups := (*m.table.Load())[topic]
	if mode, ok := groups[group]; ok {
		return mode
	}
	if len(groups) > 0 && m.baseOf != nil {
		if mode, ok := groups[(*m.baseOf)(group)]; ok {
			mode.ConsumerGroup = group
			return mode
		}
	}
	defaults := m.defaults.Load()
	mode := remoting.MessageRequestMode{ConsumerGroup: group, Topic: topic, Mode: defaults.mode}
	if mode.Mode == "" || topicname.IsRetry(topic) {
		mode.Mode = ModePull
	}
	if mode.Mode == ModePop {
		mode.PopShareQueueNum = defaults.share
	}
	return mode
}

// Set changes how a group consumes a topic.
func (m *Modes) Set(mode remoting.MessageRequestMode) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := maps.Clone(*m.table.Load())
	groups := maps.Clone(all[mode.Topic])
	collect.Put(&groups, mode.ConsumerGroup, mode)
	all[mode.Topic] = groups
	m.publish(all)
	if m.opts.Journal.Append(len(all), change.Made{Kind: change.Mode, Name: mode.Topic, Row: groups}) {
		return m.save()
	}
	return nil
}

// Replace makes the table equal to a master's.
func (m *Modes) Replace(master *remoting.MessageRequestModes) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(table)
	maps.Copy(all, master.Table)
	m.publish(all)
	return m.save()
}

// Apply takes over the logged modes of topics without saving them. A nil row is removed.
func (m *Modes) Apply(rows map[string]*map[string]remoting.MessageRequestMode) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := maps.Clone(*m.table.Load())
	for topic, groups := range rows {
		delete(all, topic)
		if groups != nil {
			all[topic] = *groups
		}
	}
	m.publish(all)
}

// Snapshot writes the table's file if that lacks a change.
func (m *Modes) Snapshot() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.save()
}

// publish puts a table in force. The caller holds mu.
func (m *Modes) publish(all table) {
	m.table.Store(&all)
	m.edits++
}

// save writes the table. The caller holds mu.
func (m *Modes) save() error { return m.file.Save(m.opts.Config, modesFile, m.edits, m.All()) }

// All returns the whole table.
func (m *Modes) All() remoting.MessageRequestModes {
	return remoting.MessageRequestModes{Table: *m.table.Load()}
}
