package controller

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/controller/consensus"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/remoting"
)

// table is the replicated state machine. An entry of its log is a whole group in JSON, and a snapshot is one such line
// per group. Only the leader runs the rules, so controllers of different versions cannot drift apart.
type table struct {
	mu   sync.RWMutex
	rows map[string]row
	size int // of a snapshot
}

type row struct {
	group *election.Group // immutable
	line  []byte
}

func newTable() *table { return &table{rows: make(map[string]row)} }

// get returns a copy of a group, which has no members if it is unknown.
func (t *table) get(name string) *election.Group {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r, ok := t.rows[name]
	if !ok {
		return &election.Group{Name: name, Members: map[int64]election.Member{}}
	}
	g := *r.group
	g.Members = maps.Clone(g.Members)
	return &g
}

func (t *table) has(name string, id int64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r, ok := t.rows[name]
	return ok && r.group.Has(id)
}

// holds reports whether a broker is a member under its id and address. A heartbeat may lack the address.
func (t *table) holds(b *remoting.BrokerIdentity) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r, ok := t.rows[b.BrokerName]
	return ok && r.group.Has(b.BrokerID) && (b.BrokerAddr == "" || b.BrokerAddr == r.group.Members[b.BrokerID].Address)
}

// all returns the groups in the order of their names. The caller must not change them.
func (t *table) all() []*election.Group {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return collect.Map(slices.Sorted(maps.Keys(t.rows)), func(name string) *election.Group { return t.rows[name].group })
}

// full reports whether the table has room only for elections.
func (t *table) full() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.size > consensus.MaxSnapshot/2
}

// Apply implements consensus.Machine.
func (t *table) Apply(entry []byte) error {
	g := new(election.Group)
	if err := json.Unmarshal(entry, g); err != nil {
		return fmt.Errorf("decode a group: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.size -= len(t.rows[g.Name].line)
	delete(t.rows, g.Name)
	if g.Exists() {
		t.rows[g.Name] = row{g, append(bytes.Clone(entry), '\n')}
		t.size += len(entry) + 1
	}
	return nil
}

// Snapshot implements consensus.Machine.
func (t *table) Snapshot() (snapshot []byte, _ error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, r := range t.rows {
		snapshot = append(snapshot, r.line...)
	}
	return snapshot, nil
}

// Restore implements consensus.Machine.
func (t *table) Restore(snapshot []byte) error {
	next := newTable()
	for line := range bytes.Lines(snapshot) {
		if err := next.Apply(bytes.TrimSpace(line)); err != nil {
			return err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows, t.size = next.rows, next.size
	return nil
}
