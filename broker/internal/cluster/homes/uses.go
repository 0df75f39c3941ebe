package homes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// usesPage is the number of timer records that one answer covers.
	usesPage = 8192
	// usesFreshMs is how long FollowUses relies on the last answers.
	usesFreshMs = 20
	// logEndsTimeout is short, because messages may become due while a job waits.
	logEndsTimeout = 250 * time.Millisecond
)

// uses is a page of the timer keys that a group has stored or cancelled. An earlier version answers with none.
type uses struct {
	Keys   map[string]bool `json:"keys,omitempty"`
	Next   int64           `json:"next"` // log offset
	More   bool            `json:"more,omitempty"`
	LastMs int64           `json:"lastMs,omitempty"` // the newest store time in the log
}

// LogEnds returns where the log of each other group ends. The ends tell earlier uses from later ones where the clocks cannot.
func (s *Service) LogEnds(ctx context.Context) (ends map[string]bulk.LogEnd, err error) {
	ctx, cancel := calllimit.Context(ctx, logEndsTimeout)
	defer cancel()
	err = s.opts.Members.Load(ctx)
	ends = make(map[string]bulk.LogEnd)
	for group := range s.opts.Members.All() {
		var a answer
		err = errors.Join(err, s.askOne(ctx, group, &question{UsesSinceMs: clock.Never}, &a))
		ends[group] = bulk.LogEnd{Offset: a.Uses.Next, StoredMs: a.Uses.LastMs}
	}
	return ends, err
}

// FollowUses returns a function that calls used for the timer keys that other groups have stored or cancelled both since
// a time and after the result of LogEnds. Each call goes on where the last call ended.
// A silent group is an error unless this group is the home of key.
func (s *Service) FollowUses(topic string, sinceMs int64, ends map[string]bulk.LogEnd, used func(key string)) func(ctx context.Context, key string) error {
	next := make(map[string]int64) // by group
	var freshUntil int64
	var failure error
	return func(ctx context.Context, key string) error {
		if failure == nil && s.opts.Tasks.Clock.NowMillis() >= freshUntil {
			for _, group := range s.opts.Members.Of(topic) {
				q := question{Topic: topic, UsesSinceMs: sinceMs, UsesFrom: next[group], UsesAfter: ends[group]}
				failure = errors.Join(failure, s.askUses(ctx, group, &q, used))
				next[group] = q.UsesFrom
			}
			freshUntil = s.opts.Tasks.Clock.NowMillis() + usesFreshMs
		}
		if failure == nil || s.Here(topic, key, func() {}) {
			return nil
		}
		return fmt.Errorf("the key %q may have been cancelled at %w", key, peers.Explain(failure))
	}
}

// askUses reads a group's pages to the end, and advances q.
func (s *Service) askUses(ctx context.Context, group string, q *question, used func(key string)) error {
	for more := true; more; {
		var a answer
		limited, cancel := calllimit.Context(ctx, surveyTimeout)
		err := s.opts.Peers.Call(limited, group, remoting.SurveyKeys, q, nil, &a)
		cancel()
		if err != nil {
			return err
		}
		for key := range a.Uses.Keys {
			used(key)
		}
		q.UsesFrom, more = a.Uses.Next, a.Uses.More
	}
	return nil
}

var errPageFull = errors.New("homes: the page is full")

// findUses serves askUses. It skips damaged records.
func (s *Service) findUses(q *question) uses {
	log := s.opts.Store
	after := min(q.UsesAfter.Offset, log.StoredBefore(message.TopicTimer, q.UsesAfter.StoredMs+1))
	page := uses{Keys: make(map[string]bool), Next: max(q.UsesFrom, after, log.StoredBefore(message.TopicTimer, q.UsesSinceMs))}
	read := 0
	_, full := log.Walk(log.Queue([]byte(message.TopicTimer), 0), page.Next, clock.Never, func(v *message.View) error {
		if read == usesPage {
			return errPageFull
		}
		read++
		page.Next = v.CommitLogOffset + 1
		key := message.TimerName(v.Properties)
		if key == nil || string(delayed.Topic(v)) != q.Topic {
			return nil
		}
		if job, _ := message.PropertyGet(v.Properties, message.PropertyJob); bytes.HasPrefix(job, []byte(message.JobLeft)) {
			delete(page.Keys, string(key)) // the group at which the message arrives tells of it
		} else if _, byBroker := message.SupersedesOf(v.Properties); !byBroker {
			page.Keys[string(key)] = true
		}
		return nil
	})
	page.More = full != nil
	page.LastMs = log.LastTimestamp()
	return page
}
