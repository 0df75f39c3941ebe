package bulk

import (
	"bytes"
	"context"
	"hash/maphash"

	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// overruled finds the messages that a job cancelled and that the application has since recalled, or whose key it has
// used again. Such a request missed its message because of the job, and an undo must honour it. overruled follows
// the timer queue.
type overruled struct {
	store *store.Store
	job   int64
	next  int64 // the log offset from which records are unread
	seed  maphash.Seed
	// names has the hashed IDs and keys of the job's messages. A name is true once the application has used it.
	names map[uint64]bool
}

// Kinds of names.
const (
	byID  = 'i'
	byKey = 'k'
)

// overruledFor returns the overruled of an undo.
func (s *Service) overruledFor(undo *job) *overruled {
	return &overruled{store: s.opts.Store, job: undo.Undoes, next: undo.Next, seed: maphash.MakeSeed(), names: make(map[uint64]bool)}
}

// catchUp reads the records that were stored since the last call. It skips damaged ones.
func (o *overruled) catchUp(ctx context.Context) error {
	q := o.store.Queue([]byte(message.TopicTimer), 0)
	if q == nil {
		return nil
	}
	if last, ok := q.Unit(q.Max() - 1); ok && last.CommitLogOffset < o.next {
		return nil
	}
	_, err := o.store.Walk(q, o.next, clock.Never, func(v *message.View) error {
		o.read(v)
		o.next = v.CommitLogOffset + 1
		return ctx.Err()
	})
	return err
}

func (o *overruled) read(v *message.View) {
	key, hasKey := o.keyOf(v)
	if tagOf(v).job == o.job {
		o.watch(o.idOf(v))
		if hasKey {
			o.watch(key)
		}
		return
	}
	if _, byBroker := message.SupersedesOf(v.Properties); byBroker {
		return
	}
	if id, ok := message.PropertyGet(v.Properties, message.PropertyTimerDelUniqKey); ok {
		// Some clients put "topic+" before the ID.
		id = bytes.TrimPrefix(id, append(bytes.Clone(delayed.Topic(v)), '+'))
		o.use(o.hash(byID, v, id))
	} else if hasKey {
		o.use(key)
	}
}

func (o *overruled) watch(name uint64) {
	if !o.names[name] {
		o.names[name] = false
	}
}

func (o *overruled) use(name uint64) {
	if _, watched := o.names[name]; watched {
		o.names[name] = true
	}
}

// has reports whether the application has used the message ID or the key of a record of the job.
func (o *overruled) has(v *message.View) bool {
	key, hasKey := o.keyOf(v)
	return o.names[o.idOf(v)] || (hasKey && o.names[key])
}

func (o *overruled) idOf(v *message.View) uint64 {
	id, _ := message.PropertyGet(v.Properties, message.PropertyUniqKey)
	return o.hash(byID, v, id)
}

func (o *overruled) keyOf(v *message.View) (name uint64, ok bool) {
	if !bytes.HasPrefix(v.Properties, []byte(message.PropertyPlan)) {
		return 0, false
	}
	key, _ := message.PropertyGet(v.Properties, message.PropertyTimerName)
	return o.hash(byKey, v, key), true
}

func (o *overruled) hash(kind byte, v *message.View, name []byte) uint64 {
	return maphash.Comparable(o.seed, [...]uint64{uint64(kind), maphash.Bytes(o.seed, delayed.Topic(v)), maphash.Bytes(o.seed, name)})
}
