package admin

import (
	"sync"
	"sync/atomic"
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
