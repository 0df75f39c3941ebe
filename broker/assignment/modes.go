package assignment

import (
	"errors"
	"io/fs"
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/message"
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
	Config persist.Dir // directory of messageRequestMode.json; nil disables saving
	Log    logrus.FieldLogger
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
	mu       sync.Mutex // serialises changes
}

// NewModes loads the table. An unreadable file is logged and ignored, so that the broker still starts.
func NewModes(opts ModesOptions) *Modes {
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

// Get returns a group's mode for a topic. Retry topics default to PULL: a pop reads them with the original topic.
func (m *Modes) Get(topic, group string) remoting.MessageRequestMode {
	if mode, ok := (*m.table.Load())[topic][group]; ok {
		return mode
	}
	defaults := m.defaults.Load()
	mode := remoting.MessageRequestMode{ConsumerGroup: group, Topic: topic, Mode: defaults.mode}
	if mode.Mode == "" || strings.HasPrefix(topic, message.PrefixRetry) {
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
	if groups == nil {
		groups = make(map[string]remoting.MessageRequestMode)
	}
	groups[mode.ConsumerGroup], all[mode.Topic] = mode, groups
	return m.save(all)
}

// Replace makes the table equal to a master's.
func (m *Modes) Replace(master *remoting.MessageRequestModes) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(table)
	maps.Copy(all, master.Table)
	return m.save(all)
}

// save publishes and writes the table. The caller holds mu.
func (m *Modes) save(all table) error {
	m.table.Store(&all)
	if m.opts.Config == nil {
		return nil
	}
	return m.opts.Config.Save(modesFile, m.All())
}

// All returns the whole table.
func (m *Modes) All() remoting.MessageRequestModes {
	return remoting.MessageRequestModes{Table: *m.table.Load()}
}
