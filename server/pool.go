package server

import (
	"sync"

	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxKeptBuffer is the largest buffer that is kept for reuse, bytes.
const maxKeptBuffer = 1 << 20

// busyRemark is what clients of RocketMQ look for in a SYSTEM_BUSY answer.
const busyRemark = "[OVERLOAD]system busy, start flow control for a while"

// task is a request on its way to a worker, with its own copy of the frame.
type task struct {
	conn  *conn
	frame []byte
	// received is when the request was read, ms; 0 without an observer.
	received int64
	holding  *memory.Holding // nil for a small request
	ex       remoting.Exchange
}

var tasks = sync.Pool{New: func() any { return new(task) }}

func newTask(c *conn, frame []byte, holding *memory.Holding) *task {
	t := tasks.Get().(*task)
	t.conn, t.received = c, c.loop.received
	t.holding = holding
	t.frame = append(t.frame[:0], frame...)
	return t
}

func (t *task) free() {
	if t.holding != nil {
		t.holding.Close()
		t.frame, t.holding = nil, nil
		t.ex.Req = remoting.Command{}
	}
	t.conn = nil
	t.ex.Begin(nil)
	tasks.Put(t)
}

// pool runs the requests of one class on a fixed number of goroutines.
type pool struct {
	tasks chan *task
	quit  chan struct{}
	wg    sync.WaitGroup

	mu       sync.Mutex // guards received
	received []int64    // of the queued tasks, oldest first; a channel cannot be peeked
}

func newPool(bounds Pool, serve func(*task)) *pool {
	p := &pool{tasks: make(chan *task, bounds.Queue), quit: make(chan struct{})}
	p.wg.Add(bounds.Workers)
	for range bounds.Workers {
		go p.work(func(t *task) {
			p.mu.Lock()
			p.received = p.received[1:]
			p.mu.Unlock()
			serve(t)
		})
	}
	return p
}

// submit hands a task over and reports false when the queue is full.
func (p *pool) submit(t *task) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case p.tasks <- t:
		p.received = append(p.received, t.received)
		return true
	default:
		return false
	}
}

func (p *pool) work(serve func(*task)) {
	defer p.wg.Done()
	for {
		select {
		case t := <-p.tasks:
			serve(t)
		case <-p.quit:
			p.drain(serve)
			return
		}
	}
}

func (p *pool) drain(serve func(*task)) {
	for {
		select {
		case t := <-p.tasks:
			serve(t)
		default:
			return
		}
	}
}

// Queue describes the requests of a class that wait for a worker.
func (s *Server) Queue(class remoting.Class) (stats remoting.QueueStats) {
	p := s.pools[class]
	if p == nil {
		return stats
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	stats.Size, stats.Capacity = len(p.received), cap(p.tasks)
	if stats.Size > 0 {
		stats.HeadReceivedMs = p.received[0]
	}
	return stats
}

// stop lets the workers finish what is queued and end; wait waits for that.
func (p *pool) stop() { close(p.quit) }
func (p *pool) wait() { p.wg.Wait() }
