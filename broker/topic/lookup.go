package topic

import (
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// CreateOnLookup creates a missing topic for a route lookup. It ignores names that are invalid or not an application's,
// and deleted topics, which their remaining clients would otherwise bring back.
func (t *Table) CreateOnLookup(name string, queueNums int32) error {
	if ValidateName(name) != nil || t.CheckChange(name) != nil || !topicname.Is(name, topicname.User) || name == message.TopicAutoCreateKey {
		return nil
	}
	_, err := t.change(func() *Config {
		if _, deleted := t.deletions.All()[name]; deleted || t.GetString(name) != nil {
			return nil
		}
		return newConfig(name, queueNums, queueNums, PermRead|PermWrite)
	})
	return err
}
