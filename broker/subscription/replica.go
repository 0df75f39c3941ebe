package subscription

import (
	"maps"

	"github.com/wheelmq/wheelmq/remoting"
)

// Replace makes the table equal to a master's, keeps the system groups, and returns the groups that it deleted.
func (t *Table) Replace(master *remoting.SubscriptionGroupWrapper) (deleted []string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	groups := make(map[string]*Config, len(master.SubscriptionGroupTable))
	for name, c := range master.SubscriptionGroupTable {
		groups[name] = &c
	}
	for name, c := range *t.groups.Load() {
		if groups[name] == nil && t.System(name) {
			groups[name] = c
		} else if groups[name] == nil {
			deleted = append(deleted, name)
		}
	}
	bans := make(forbidden)
	maps.Copy(bans, master.ForbiddenTable)
	t.groups.Store(&groups)
	t.forbidden.Store(&bans)
	return deleted, t.save()
}

// Changes returns a number that grows with every change of the table.
func (t *Table) Changes() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.version.Counter
}
