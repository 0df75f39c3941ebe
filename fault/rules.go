package fault

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// Options configures Rules.
type Options struct {
	Wire clock.Clock // times delays
	Log  logrus.FieldLogger
}

// Rules holds the faults of one instance across its restarts. It is safe for concurrent use.
type Rules struct {
	opts Options
	list atomic.Pointer[[]*Fault] // active and spent rules, oldest first; copied on write

	changing sync.Mutex // serializes changes with their notifications; taken before mu

	mu       sync.Mutex // guards the fields below and writes to list
	next     int        // number of the last generated ID
	watchers map[int]func()
	watched  int

	delays *tasks.Group
}

// New returns an empty rule set. The caller must Close it.
func New(opts Options) *Rules {
	r := &Rules{opts: opts, watchers: make(map[int]func())}
	r.list.Store(&[]*Fault{})
	r.delays = tasks.New(opts.Wire)
	return r
}

// Close drops delayed replies and waits for their goroutines.
func (r *Rules) Close() error {
	return r.delays.Close()
}

// Add activates a rule before it returns. The error wraps ErrInvalid.
func (r *Rules) Add(rule Rule) (*Fault, error) {
	if err := rule.Check(); err != nil {
		return nil, err
	}
	r.changing.Lock()
	defer r.changing.Unlock()
	f, err := r.insert(rule)
	if err != nil {
		return nil, err
	}
	r.opts.Log.WithFields(f.fields()).Warn("fault rule added")
	r.changed()
	return f, nil
}

func (r *Rules) insert(rule Rule) (*Fault, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rule.ID == "" {
		rule.ID = r.freeID()
	} else if r.Fault(rule.ID) != nil {
		return nil, invalid("id %q: a rule with this ID exists, remove it first", rule.ID)
	}
	f := &Fault{rule: rule, action: rule.actions()[0], rules: r, gone: make(chan struct{})}
	list := append(slices.Clip(*r.list.Load()), f)
	r.list.Store(&list)
	return f, nil
}

// freeID returns the next unused ID. The caller holds mu.
func (r *Rules) freeID() string {
	for {
		r.next++
		if id := "f" + strconv.Itoa(r.next); r.Fault(id) == nil {
			return id
		}
	}
}

// Faults returns the active and spent rules, oldest first.
func (r *Rules) Faults() []*Fault { return slices.Clone(*r.list.Load()) }

// Fault returns the rule with the given ID, or nil.
func (r *Rules) Fault(id string) *Fault {
	return collect.First(*r.list.Load(), func(f *Fault) bool { return f.rule.ID == id })
}

// Clear removes all rules.
func (r *Rules) Clear() {
	for _, f := range r.Faults() {
		f.Remove()
	}
}

func (r *Rules) remove(f *Fault) {
	r.changing.Lock()
	defer r.changing.Unlock()
	f.markRemoved()
	r.mu.Lock()
	old := *r.list.Load()
	list := slices.DeleteFunc(slices.Clone(old), func(other *Fault) bool { return other == f })
	r.list.Store(&list)
	r.mu.Unlock()
	if len(list) == len(old) {
		return
	}
	r.opts.Log.WithFields(f.fields()).WithField("hits", f.Hits()).Info("fault rule removed")
	r.changed()
}

// Watch calls fn after every change, before Add or Remove returns. stop ends the calls and waits for a running one.
// fn must not add or remove rules.
func (r *Rules) Watch(fn func()) (stop func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watched++
	n := r.watched
	r.watchers[n] = fn
	return func() {
		r.changing.Lock()
		defer r.changing.Unlock()
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.watchers, n)
	}
}

func (r *Rules) changed() {
	r.mu.Lock()
	all := slices.Collect(maps.Values(r.watchers))
	r.mu.Unlock()
	for _, fn := range all {
		fn()
	}
}

func (f *Fault) fields() logrus.Fields {
	text, err := f.rule.MarshalJSON()
	if err != nil {
		// A struct of plain values always marshals.
		text = []byte(err.Error())
	}
	return logrus.Fields{"fault": f.rule.ID, "rule": string(text)}
}
