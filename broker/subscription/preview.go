package subscription

import "github.com/wheelmq/wheelmq/remoting"

// Preview returns what Find would, but creates nothing.
func (t *Table) Preview(group []byte) *Config {
	if config := t.Lookup(group); config != nil || !t.mayCreate(string(group)) {
		return config
	}
	return new(remoting.DefaultSubscriptionGroupConfig(string(group)))
}

func (t *Table) mayCreate(group string) bool {
	return t.autoCreate.Load() && validateName(group) == nil
}
