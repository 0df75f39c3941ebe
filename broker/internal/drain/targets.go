package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/broker/internal/peers"
	"github.com/wheelmq/wheelmq/broker/internal/tasks"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/plural"
	"github.com/wheelmq/wheelmq/message"
)

const (
	// anyTopic is a topic that every broker has. It stands for all groups of the cluster.
	anyTopic = message.TopicTimer
	// freshMs is how long a route is used, and how long a group counts as reachable.
	freshMs = 1000
	// checkers is the number of routes that the check before a drain fetches at once.
	checkers = 16
	// maxNamed limits the topics that an error names.
	maxNamed = 10
)

// targets knows which other groups can take a topic's messages.
type targets struct {
	opts *Options

	lock    tasks.Lock // guards the fields below
	sinceMs int64
	routes  map[string]route
	reached map[string]error
}

type route struct {
	groups []string
	err    error // why there is none
}

// Target returns the group that takes a send to a queue of this one.
func (s *Service) Target(ctx context.Context, topic, queue string) (string, error) {
	return s.targets.choose(ctx, topic, queue)
}

// choose returns one of the groups that take a topic's messages, the same for the same key.
func (t *targets) choose(ctx context.Context, topic, key string) (string, error) {
	if err := t.lock.Lock(ctx); err != nil {
		return "", err
	}
	defer t.lock.Unlock()
	if t.routes == nil || t.opts.Tasks.Clock.NowMillis()-t.sinceMs > freshMs {
		t.routes, t.reached = make(map[string]route), make(map[string]error)
	}
	r, known := t.routes[topic]
	if !known {
		first, reached := len(t.routes) == 0, len(t.reached)
		r = t.find(ctx, topic)
		if ctx.Err() != nil {
			t.routes = nil
			return "", cmp.Or(r.err, ctx.Err())
		}
		t.routes[topic] = r
		if first || len(t.reached) > reached { // a silent group may have taken longer than freshMs
			t.sinceMs = t.opts.Tasks.Clock.NowMillis()
		}
	}
	return peers.Choose(r.groups, topic, key), r.err
}

func (t *targets) find(ctx context.Context, topic string) (r route) {
	for _, group := range t.writable(ctx, topic) {
		err, known := t.reached[group]
		if !known {
			err = t.opts.Transfer.Reach(ctx, group)
			t.reached[group] = err
		}
		r.err = cmp.Or(r.err, err)
		if err == nil {
			r.groups = append(r.groups, group)
		}
	}
	switch {
	case len(r.groups) > 0:
		r.err = nil
	case r.err == nil:
		r.err = t.whyNone(ctx, topic)
	default:
		r.err = peers.Explain(r.err)
	}
	return r
}

// whyNone returns why the name servers offer no other group for a topic. They leave out a group that is down.
func (t *targets) whyNone(ctx context.Context, topic string) error {
	route, known := t.opts.Peers.Route(ctx, anyTopic), t.opts.Peers.Seen()
	maps.Copy(known, t.opts.Members.All())
	maps.DeleteFunc(known, func(group string, _ bool) bool { return route.Others[group].Master || t.opts.Members.Gone(group) })
	down := strings.Join(slices.Sorted(maps.Keys(known)), ", ")
	switch {
	case route.Blind:
		return errors.New("no name server answers, so the other broker groups cannot be found")
	case down != "" && topic == anyTopic:
		return fmt.Errorf("no other broker group takes sends; down or without a master: %s", down)
	case down != "":
		return fmt.Errorf("no other broker group takes sends to topic %s; down or without a master: %s", topic, down)
	case topic == anyTopic:
		return errors.New("the cluster has no other broker group that takes sends")
	case len(route.Others) == 0:
		return fmt.Errorf("no other broker group is up to take the messages of topic %s: start one", topic)
	}
	return fmt.Errorf("no other broker group takes sends to topic %s: create it there", topic)
}

// writable returns the other groups that the name servers offer to a topic's producers.
func (t *targets) writable(ctx context.Context, topic string) (groups []string) {
	if t.opts.Topics.Mappings()[topic] != nil {
		return nil // the queues of a static topic belong to their brokers
	}
	for group, listed := range t.opts.Peers.Route(ctx, topic).Others {
		if listed.Writable && (topic != anyTopic || listed.Cluster == t.opts.Cluster) {
			groups = append(groups, group)
		}
	}
	return groups
}

// doubt makes the next choice ask again.
func (t *targets) doubt(ctx context.Context) error {
	if err := t.lock.Lock(ctx); err != nil {
		return err
	}
	defer t.lock.Unlock()
	t.routes = nil
	return nil
}

// check returns why a drain should not start.
func (s *Service) check(ctx context.Context, force bool) error {
	if err := s.targets.doubt(ctx); err != nil {
		return err
	}
	if _, err := s.targets.choose(ctx, anyTopic, ""); err != nil || force {
		return err
	}
	stranded := s.stranded(ctx)
	if len(stranded) == 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("no other broker group takes sends to %s: %s. Create such topics there or delete them, or go on with --force",
		plural.Count(len(stranded), "topic|topics"), strings.Join(stranded[:min(len(stranded), maxNamed)], ", "))
}

// stranded returns the sorted topics whose producers would have no broker during a drain.
func (s *Service) stranded(ctx context.Context) (names []string) {
	var mu sync.Mutex
	var checking sync.WaitGroup
	slots := make(chan struct{}, checkers)
	for _, config := range s.opts.Topics.All() {
		name := config.TopicName
		if _, derived := topic.GroupOf(name); derived || config.Perm&topic.PermWrite == 0 || s.opts.Topics.CheckChange(name) != nil {
			continue
		}
		slots <- struct{}{}
		checking.Go(func() {
			defer func() { <-slots }()
			if len(s.targets.writable(ctx, name)) == 0 {
				mu.Lock()
				defer mu.Unlock()
				names = append(names, name)
			}
		})
	}
	checking.Wait()
	slices.Sort(names)
	return names
}
