package changes

import (
	"encoding/json"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/model/change"
)

// rows are encoded rows by name.
type rows = map[string]json.RawMessage

// A Kind says what the rows of one kind do. Every function is optional.
type Kind[R any] struct {
	// Snapshot is set if the rows are saved only by Options.Snapshot. Otherwise Set saves what it changes, as Then does.
	Snapshot bool
	// All returns the rows for a slave's copy.
	All func() map[string]R
	// Set stores rows from the log or a copy. A nil row is removed.
	Set func(map[string]*R) error
	// Then repeats what the master did to the consumers' progress at a log offset. Then runs even if a copy covers the record.
	Then func(name string, row R, logOffset int64) error
	// Flush completes what Set and Then could not write. The changes must be in force meanwhile; see also Unsaved.
	Flush func() error
}

// kind is a Kind for encoded rows.
type kind struct {
	snapshot bool
	all      func() (rows, error)
	set      func(rows) error
	then     func(c change.Read, logOffset int64) error
	flush    func() error

	logged int64 // end of the last record with this kind that this broker has written; Service.mu guards it

	// Service.applying guards these.
	last   int64 // end of the last applied record with this kind
	copied int64 // the table has the master's rows as of this log offset
}

// once reports whether the records have an effect that no snapshot holds, and that a start must not repeat.
func (k *kind) once() bool { return !k.snapshot || k.then != nil }

// Add registers a kind of rows. Call it before Recover.
func Add[R any](s *Service, name string, k Kind[R]) {
	added := &kind{snapshot: k.Snapshot, flush: k.Flush}
	if k.All != nil {
		added.all = func() (rows, error) { return encode(k.All()) }
	}
	if k.Set != nil {
		added.set = func(encoded rows) error {
			decoded, err := decode[R](encoded)
			if err != nil {
				return err
			}
			return s.opts.Unsaved.during(func() error { return k.Set(decoded) })
		}
	}
	if k.Then != nil {
		added.then = func(c change.Read, logOffset int64) error {
			var row R
			if err := json.Unmarshal(c.Row, &row); err != nil {
				return err
			}
			return k.Then(c.Name, row, logOffset)
		}
	}
	s.kinds[name] = added
}

func encode[R any](table map[string]R) (encoded rows, err error) {
	encoded = make(rows, len(table))
	for name, row := range table {
		if encoded[name], err = json.Marshal(row); err != nil {
			return nil, fmt.Errorf("row %q: %w", name, err)
		}
	}
	return encoded, nil
}

func decode[R any](encoded rows) (map[string]*R, error) {
	table := make(map[string]*R, len(encoded))
	for name, text := range encoded {
		var row *R
		if !change.Removed(text) {
			row = new(R)
			if err := json.Unmarshal(text, row); err != nil {
				return nil, fmt.Errorf("row %q: %w", name, err)
			}
		}
		table[name] = row
	}
	return table, nil
}
