package logstate

import (
	"bytes"
	"encoding/json"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
)

const (
	// A value of up to smallBytes is always written whole, so most stores never hold a patch.
	smallBytes = 4 << 10
	// A value is folded once its patches outweigh it by slackBytes, which bounds the work of a reader.
	slackBytes = 1 << 20
)

// Rows are the changed members of a JSON object, as in a merge patch (RFC 7386): nil removes a member, an object changes
// the member's own members, and anything else replaces the member.
type Rows = map[string]any

// patch is a record of a queue of patches.
type patch struct {
	Base int64           `json:"base"` // log offset of the whole record
	Rows json.RawMessage `json:"rows"`
}

// A version is a whole record with its patches.
type version struct {
	whole                  []byte
	logOffset, queueOffset int64
	patches                [][]byte
	patchBytes             int
}

type value struct {
	wholes, patches Queue

	mu     sync.Mutex // orders the writes, and guards latest
	latest *version   // set once this broker has written the value; includes unpublished records
}

// read returns the published version.
func (v *value) read() (*version, error) {
	found := new(version)
	err := v.wholes.Last(func(rec *message.View) error {
		*found = version{whole: slices.Clone(rec.Body), logOffset: rec.CommitLogOffset, queueOffset: rec.QueueOffset}
		return nil
	})
	units := v.patches.Units()
	if err != nil || units == nil {
		return found, err
	}
	first, _, err := units.Between(found.logOffset, clock.Never)
	_, missed := v.patches.Follow(first, func(rec *message.View) error {
		var p patch
		err := json.Unmarshal(rec.Body, &p)
		// A greater base means that a newer whole record is damaged. Its patches still hold the newest rows.
		if err == nil && p.Base >= found.logOffset {
			found.add(p.Rows)
		}
		return err
	})
	if missed != nil {
		err = missed.Err
	}
	return found, err
}

// current returns the version that the next write builds on. The caller holds mu.
func (v *value) current() (*version, error) {
	if v.latest != nil {
		return v.latest, nil
	}
	return v.read()
}

// fold writes a version whole. The caller holds mu.
func (v *value) fold(next *version) error {
	body, err := next.merged()
	if err != nil {
		return err
	}
	res, err := v.wholes.Put(body)
	if err == nil {
		v.latest = &version{whole: body, logOffset: res.CommitLogOffset, queueOffset: res.QueueOffset}
	}
	return err
}

// change writes rows as a patch, or folds them in. The caller holds mu.
func (v *value) change(rows []byte, whole bool) error {
	old, err := v.current()
	if err != nil {
		return err
	}
	next := *old
	next.add(rows)
	if whole || len(next.whole) <= smallBytes || next.patchBytes > len(next.whole)+slackBytes {
		return v.fold(&next)
	}
	body, _ := json.Marshal(patch{next.logOffset, rows}) // rows is valid JSON
	if _, err = v.patches.Put(body); err == nil {
		v.latest = &next
	}
	return err
}

// renew folds a value that has patches, pins an old log file, or is old or damaged. An unchanged value thus gets a second
// record, so damage to one record does not bring back an outdated value.
func (v *value) renew() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	now, err := v.current()
	if err != nil || now.whole == nil {
		return err
	}
	if len(now.patches) > 0 || v.wholes.oldOrDamaged(now.queueOffset) || v.wholes.NeedsRenewal(now.queueOffset, int64(len(now.whole))) {
		return v.fold(now)
	}
	return nil
}

func (v *version) add(rows []byte) {
	v.patches = append(v.patches, rows)
	v.patchBytes += len(rows)
}

// merged returns the value as JSON, or nil if there is none.
func (v *version) merged() ([]byte, error) {
	if len(v.patches) == 0 {
		return v.whole, nil
	}
	var all any
	texts := json.NewDecoder(bytes.NewReader(slices.Concat(v.whole, slices.Concat(v.patches...))))
	texts.UseNumber() // a float64 would round large offsets
	for texts.More() {
		var rows Rows
		if err := texts.Decode(&rows); err != nil {
			return nil, err
		}
		all = merge(all, rows)
	}
	return json.Marshal(all)
}

func merge(old any, rows Rows) Rows {
	object, ok := old.(Rows)
	if !ok {
		object = make(Rows, len(rows))
	}
	for name, row := range rows {
		switch row := row.(type) {
		case nil:
			delete(object, name)
		case Rows:
			object[name] = merge(object[name], row)
		default:
			object[name] = row
		}
	}
	return object
}
