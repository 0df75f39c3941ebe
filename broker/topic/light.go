package topic

import "github.com/wheelmq/wheelmq/internal/lightname"

// Readable is Get, and also returns a config for every light queue, which has no row.
func (t *Table) Readable(name []byte) *Config {
	config := t.Get(name)
	if config == nil && lightname.Is(name) && len(name) <= lightname.MaxLength {
		return newConfig(string(name), 1, 1, PermRead|PermWrite)
	}
	return config
}

// Readers is a Table as consumers see it.
type Readers struct{ Table *Table }

// Get is Table.Readable.
func (r Readers) Get(name []byte) *Config { return r.Table.Readable(name) }
