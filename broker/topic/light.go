package topic

import "github.com/wheelmq/wheelmq/internal/model/lightname"

// Readable is Get, and also returns a config for every light queue, which has no row. That of a lite topic has its
// parent's permission.
func (t *Table) Readable(name []byte) *Config {
	config := t.Get(name)
	if config != nil || !lightname.Is(name) || len(name) > lightname.MaxLength {
		return config
	}
	config = newConfig(string(name), 1, 1, PermRead|PermWrite)
	if parentName, _, lite := lightname.SplitLite(config.TopicName); lite {
		if parent := t.GetString(parentName); parent != nil {
			config.Perm &= parent.Perm
		}
	}
	return config
}

// Readers is a Table as consumers see it.
type Readers struct{ Table *Table }

// Get is Table.Readable.
func (r Readers) Get(name []byte) *Config { return r.Table.Readable(name) }
