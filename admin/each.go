package admin

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// maxConcurrent bounds the concurrent requests of one task.
const maxConcurrent = 16

// each calls do for 0 to n-1 concurrently, reports progress to show and stops at the first error.
func each(n int, show func(done, total int64), do func(i int) error) error {
	return eachAtOnce(maxConcurrent, n, show, do)
}

// eachAtOnce is each with its own bound on the concurrent calls.
func eachAtOnce(atOnce, n int, show func(done, total int64), do func(i int) error) error {
	var (
		next, done atomic.Int64
		workers    sync.WaitGroup
		mu         sync.Mutex // guards first and serializes show
		first      error
	)
	work := func() {
		for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
			err := do(int(i))
			mu.Lock()
			if err != nil && first == nil {
				first = err
				next.Store(int64(n))
			}
			show(done.Add(1), int64(n))
			mu.Unlock()
		}
	}
	for range min(n, atOnce) {
		workers.Go(work)
	}
	workers.Wait()
	return first
}

func noProgress(int64, int64) {}

// askAll calls do for some items concurrently, and returns each item's result and error.
func askAll[In, Out any](items []In, do func(In) (Out, error)) ([]Out, []error) {
	results, errs := make([]Out, len(items)), make([]error, len(items))
	tasks.Each(items, func(i int, item In) { results[i], errs[i] = do(item) })
	return results, errs
}

// inTurn calls do for one item after the other, and stops at the first error.
func inTurn[T any](items []T, do func(T) error) error {
	for _, item := range items {
		if err := do(item); err != nil {
			return err
		}
	}
	return nil
}

// eachMaster is inTurn for all masters.
func (c *Client) eachMaster(ctx context.Context, do func(Broker) error) error {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return err
	}
	return inTurn(brokers, do)
}

// eachOfTopic is inTurn for the masters of a topic or a light queue.
func (c *Client) eachOfTopic(ctx context.Context, topic string, do func(Broker) error) error {
	route, err := c.readRoute(ctx, topic)
	if err != nil {
		return err
	}
	return inTurn(route.Brokers, do)
}
