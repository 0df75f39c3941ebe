package topic

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/rowmap"
	"github.com/wheelmq/wheelmq/internal/model/amend"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
)

// Options configures a Table.
type Options struct {
	Clock       clock.Clock
	Log         logrus.FieldLogger
	Differences *difference.Set
	Config      persist.Dir    // holds topics.json; nil disables persistence
	Journal     change.Journal // takes the changes; nil writes topics.json at each
	// SmallTables holds the files of the mappings and the deletions. The default is Config.
	SmallTables persist.Dir
	// CommitLog tells Deletions where the log ends. It may be nil.
	CommitLog interface{ MaxCommitLogOffset() int64 }

	Cluster, Broker    string
	AutoCreate         bool  // autoCreateTopicEnable
	DefaultQueueNums   int32 // defaultTopicQueueNums
	ScheduleQueues     int32 // number of delay levels
	TraceTopicEnable   bool
	TraceTopic         string // msgTraceTopicName; "" for the default
	ClusterTopicEnable bool
	BrokerTopicEnable  bool
}

// Table is the broker's topics. Its methods are safe for concurrent use; lookups neither
// lock nor allocate.
type Table struct {
	loaded   bool
	opts     Options
	own      map[string]bool // system topics named after this broker and its cluster
	topics   rowmap.Map[Config]
	retries  rowmap.Map[Config] // the retry topics among them
	lives    lives
	mappings atomic.Pointer[mappingFile]

	deletions  Deletions
	file       persist.File
	background *persist.Background

	mu       persist.Mutex // serialises changes; guards the fields below
	version  remoting.DataVersion
	edits    int64          // of the file's content
	covers   *int64         // see file.Covers
	deleting *Config        // no longer among the topics, but in the file until its deletion is recorded
	withheld map[string]int // the running calls of Withhold, by topic
	onChange []func(changed []*Config, deleted []string)
}

// fileName is the table's file.
const fileName = "topics.json"

// file is topics.json.
type file struct {
	DataVersion      remoting.DataVersion `json:"dataVersion"`
	TopicConfigTable map[string]*Config   `json:"topicConfigTable"`
	// Covers is the log offset below which all files of the tables have the logged changes. A server that does not
	// know the log of changes drops it at its start, so older records never overwrite what that server has changed.
	Covers *int64 `json:"wheelmqLogOffset,omitempty"`
}

// New loads the table and creates the missing system topics.
func New(opts Options) (*Table, error) {
	if opts.Journal == nil {
		opts.Journal = change.NoJournal{}
	}
	opts.SmallTables = cmp.Or(opts.SmallTables, opts.Config)
	t := &Table{opts: opts, withheld: make(map[string]int)}
	t.background = persist.NewBackground(t.writeInBackground)
	if opts.Config != nil {
		var f file
		switch err := opts.Config.Load(fileName, &f); {
		case err == nil:
			t.load(&f)
			t.loaded = true
		case !errors.Is(err, fs.ErrNotExist):
			opts.Log.WithError(err).Error("cannot read topics.json; topics will be recovered from their queues or recreated on first use")
		}
	}
	t.loadMappings()
	t.loadDeletions()
	t.createSystem()
	t.advance()
	return t, t.write()
}

// load fills a new table from its file.
func (t *Table) load(f *file) {
	for name, config := range f.TopicConfigTable {
		if config != nil {
			config.TopicName = name
		}
	}
	t.setRows(f.TopicConfigTable)
	t.version, t.covers = f.DataVersion, f.Covers
}

// Loaded reports whether the table came from topics.json or its .bak.
func (t *Table) Loaded() bool { return t.loaded }

// OnChange adds a listener. It is called with no lock held.
func (t *Table) OnChange(f func(changed []*Config, deleted []string)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.onChange = append(t.onChange, f)
}

// Get returns a topic, or nil.
func (t *Table) Get(name []byte) *Config { return t.topics.Lookup(name) }

// GetString returns a topic, or nil.
func (t *Table) GetString(name string) *Config { return t.topics.Get(name) }

// QueueFor calls the function QueueFor for a topic. ok is false if the topic does not exist.
func (t *Table) QueueFor(name string, queueID int32) (queue int32, ok bool) {
	c := t.GetString(name)
	if c == nil {
		return 0, false
	}
	return QueueFor(c, queueID), true
}

// All returns every topic by name.
func (t *Table) All() []*Config {
	return collect.ByKey(t.topics.All())
}

// RetryTopics returns the retry topics whose names contain a text, in order.
func (t *Table) RetryTopics(containing string) []string {
	names := t.retries.Names(func(name string) bool { return strings.Contains(name, containing) })
	slices.Sort(names)
	return names
}

// DataVersion returns the table's version.
func (t *Table) DataVersion() remoting.DataVersion {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.version
}

func (t *Table) store(config *Config) { t.setRows(map[string]*Config{config.TopicName: config}) }

func (t *Table) drop(name string) { t.setRows(map[string]*Config{name: nil}) }

// setRows stores topics, and removes those that are nil. It takes ownership of rows.
func (t *Table) setRows(rows map[string]*Config) {
	t.lives.follow(rows)
	t.topics.SetAll(rows)
	maps.DeleteFunc(rows, func(name string, _ *Config) bool { return !topicname.IsRetry(name) })
	t.retries.SetAll(rows)
}

// advance gives the table its next version. The caller holds mu.
func (t *Table) advance() {
	t.version.Counter++
	t.version.Timestamp = clock.WallMillis(t.opts.Clock)
	t.edits++
}

// write saves the current table, unless the file has it already.
func (t *Table) write() error {
	t.mu.Lock()
	edits, content := t.edits, file{t.version, t.topics.All(), t.covers}
	if t.deleting != nil {
		content.TopicConfigTable[t.deleting.TopicName] = t.deleting
	}
	t.mu.Unlock()
	return t.file.Save(t.opts.Config, fileName, edits, content)
}

// save is write for a caller of mu.LockToSave.
func (t *Table) save() error { return t.mu.Unlocked(t.write) }

// commit logs or saves changes that the table has. The caller has called mu.LockToSave.
func (t *Table) commit(changes ...change.Made) error {
	t.advance()
	if t.opts.Journal.Append(t.topics.Len(), changes...) {
		return t.save()
	}
	return nil
}

// change runs f under the lock. If f returns a config, change stores and commits it, and calls the listeners.
func (t *Table) change(f func() *Config) (*Config, error) {
	t.mu.LockToSave()
	config := f()
	if config == nil {
		t.mu.UnlockSaved()
		return nil, nil
	}
	t.store(config)
	err := t.commit(change.Made{Kind: change.Topic, Name: config.TopicName, Row: config})
	t.mu.UnlockSaved()
	t.notify([]*Config{config}, nil)
	return config, err
}

func (t *Table) notify(changed []*Config, deleted []string) {
	t.mu.Lock()
	listeners := t.onChange
	t.mu.Unlock()
	for _, f := range listeners {
		f(changed, deleted)
	}
}

// Update creates or replaces a topic and reports whether it changed. config.Attributes holds edits such as
// "+message.type"; see package attribute.
func (t *Table) Update(config Config) (changed bool, err error) {
	stored, err := t.UpdateAll([]Config{config})
	return len(stored) > 0, err
}

// UpdateAll is Update for many topics, and returns those that have changed. If one is refused, none changes.
func (t *Table) UpdateAll(configs []Config) (changed []*Config, err error) {
	return t.Amend(nil, configs...)
}

// Amend is UpdateAll for only those settings that differ from seen. A nil seen stands for all settings.
func (t *Table) Amend(seen *Config, configs ...Config) (changed []*Config, err error) {
	changed, err = t.amend(seen, configs)
	if len(changed) > 0 {
		t.notify(changed, nil)
	}
	return changed, err
}

func (t *Table) amend(seen *Config, configs []Config) (changed []*Config, err error) {
	t.mu.LockToSave()
	defer t.mu.UnlockSaved()
	rows := make(map[string]*Config)
	for _, config := range configs {
		old := cmp.Or(rows[config.TopicName], t.GetString(config.TopicName))
		amend.Merge(&config, seen, old)
		if config.Attributes, err = t.alterAttributes(old, config.Attributes); err != nil {
			return nil, err
		}
		if err = refuseMessageTTL(config.TopicName, config.Attributes); err != nil {
			return nil, err
		}
		if old == nil || !equal(old, &config) {
			rows[config.TopicName] = &config
			changed = append(changed, &config)
		}
	}
	t.setRows(rows)
	// A request that changes nothing must still wait for a topic that a client has just created.
	save := slices.ContainsFunc(configs, func(c Config) bool { return t.Unsaved(c.TopicName) != nil || t.background.Failed(c.TopicName) })
	for _, config := range changed { // a record for each, since a list may outgrow a log file
		t.advance()
		if t.opts.Journal.Append(t.topics.Len(), change.Made{Kind: change.Topic, Name: config.TopicName, Row: config}) {
			save = true
		}
	}
	if save {
		err = t.save()
	}
	return changed, err
}

// alterAttributes applies edits to the attributes of old, which may be nil.
func (t *Table) alterAttributes(old *Config, edits map[string]string) (map[string]string, error) {
	var current map[string]string
	if old != nil {
		current = old.Attributes
	}
	altered, err := attributes.Alter(old != nil, current, edits)
	if err == nil && altered[queueType] == batchQueues {
		// A RocketMQ that opens this store, or follows it, would look for the messages in queues that do not exist.
		t.opts.Differences.Use(difference.BatchQueuesAreOrdinary)
		altered[queueType] = ordinaryQueues
	}
	return altered, err
}

// Delete removes a topic and reports whether it existed.
func (t *Table) Delete(name string) (bool, error) {
	defer t.Withhold(name)()
	t.mu.LockToSave()
	old := t.GetString(name)
	if old == nil {
		t.mu.UnlockSaved()
		return false, nil
	}
	t.drop(name) // first, so that no later send is accepted
	t.deleting = old
	save, err := t.logDeletion(name)
	t.deleting = nil
	if err != nil {
		t.store(old)
		t.mu.UnlockSaved()
		return false, err
	}
	t.advance()
	err = t.setMapping(name, nil)
	if save {
		err = errors.Join(err, t.mu.Unlocked(t.deletions.snapshot), t.save())
	}
	t.mu.UnlockSaved()
	t.notify(nil, []string{name})
	return true, err
}

// logDeletion remembers and logs a deletion, or does neither. In a group only the cut of its record brings the topic's
// messages back, so a deletion without a record would lose them at a failover. The caller has called mu.LockToSave.
func (t *Table) logDeletion(name string) (save bool, err error) {
	var earlier *int64
	if end, ok := t.deletions.All()[name]; ok {
		earlier = &end
	}
	if err := t.mu.Unlocked(func() error { return t.deletions.add(name) }); err != nil {
		return false, err
	}
	save, err = t.opts.Journal.Require(max(t.topics.Len(), len(t.deletions.All())),
		change.Made{Kind: change.Topic, Name: name},
		change.Made{Kind: change.TopicDeleted, Name: name, Row: t.deletions.All()[name]},
	)
	if err != nil {
		undo := func() error { return t.deletions.Apply(map[string]*int64{name: earlier}) }
		return false, errors.Join(err, t.mu.Unlocked(undo))
	}
	return save, nil
}

// Wrapper returns a copy of the table in its wire format.
func (t *Table) Wrapper() remoting.TopicConfigWrapper {
	version := t.DataVersion()
	return t.wrap(version, t.topics.All())
}

// WrapperOf is Wrapper for those of the named topics that exist.
func (t *Table) WrapperOf(names []string) remoting.TopicConfigWrapper {
	version, topics := t.DataVersion(), make(map[string]*Config)
	for _, name := range names {
		if config := t.GetString(name); config != nil {
			topics[name] = config
		}
	}
	return t.wrap(version, topics)
}

func (t *Table) wrap(version remoting.DataVersion, topics map[string]*Config) remoting.TopicConfigWrapper {
	w := remoting.TopicConfigWrapper{
		DataVersion: version, TopicConfigTable: make(map[string]remoting.TopicConfig, len(topics)),
		MappingDataVersion: t.mappings.Load().DataVersion, TopicQueueMappingDetailMap: make(map[string]*Mapping),
		TopicQueueMappingInfoMap: make(map[string]*remoting.TopicQueueMappingInfo),
	}
	for name, m := range t.Mappings() {
		w.TopicQueueMappingDetailMap[name], w.TopicQueueMappingInfoMap[name] = m, m.Info()
	}
	for name, config := range topics {
		w.TopicConfigTable[name] = *config
	}
	return w
}

// GroupOf returns the group that a %RETRY% or %DLQ% topic is named after.
func GroupOf(name string) (group string, derived bool) {
	if rest, ok := topicname.CutRetry(name); ok {
		return rest, true
	}
	return topicname.CutDeadLetter(name)
}
