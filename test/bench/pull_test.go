package bench

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/test/wire"
)

// pullSize is what clients ask for and what a broker gives at most by default.
const pullSize = 32

// queueOffsetAt is the place of the queue offset in a record.
const queueOffsetAt = 20

// reader consumes one queue with one pull in flight. It allocates nothing, since it shares the cores with the server.
type reader struct {
	topic string
	queue int
	wait  bool             // long polls
	got   func(offset int) // may be nil
}

func (r reader) request() prepared {
	const blank = "0000000000"
	flag := wire.PullSubscription
	if r.wait {
		flag |= wire.PullSuspend
	}
	p := prepare(wire.PullMessage, map[string]string{
		"consumerGroup": "BenchPuller", "topic": r.topic, "queueId": strconv.Itoa(r.queue), "queueOffset": blank,
		"maxMsgNums": strconv.Itoa(pullSize), "sysFlag": strconv.Itoa(flag), "commitOffset": "0",
		"suspendTimeoutMillis": "15000", "subVersion": "0", "subscription": "*", "expressionType": "TAG",
	}, nil)
	at := bytes.Index(p.frame, []byte(blank))
	p.patch = func(frame []byte, offset int) {
		for i := at + len(blank) - 1; offset > 0; i, offset = i-1, offset/10 {
			frame[i] = byte('0' + offset%10)
		}
	}
	return p
}

// read pulls the first total messages and checks that each comes once and in order.
func (r reader) read(s subject, total int) error {
	nc, err := net.Dial("tcp", s.broker)
	if err != nil {
		return err
	}
	defer nc.Close()
	if err := nc.SetDeadline(time.Now().Add(2 * time.Minute)); err != nil {
		return err
	}
	in, request := bufio.NewReaderSize(nc, 256<<10), r.request()
	var out []byte
	for offset := 0; offset < total; {
		out = request.number(out[:0], offset)
		if _, err := nc.Write(out); err != nil {
			return err
		}
		body, err := nextBody(in)
		if err != nil {
			return fmt.Errorf("%s: pull %s/%d at %d: %w", s.kind, r.topic, r.queue, offset, err)
		}
		for ; len(body) > 0; body, offset = body[binary.BigEndian.Uint32(body):], offset+1 {
			if at := int(binary.BigEndian.Uint64(body[queueOffsetAt:])); at != offset && s.kind != nullKind {
				return fmt.Errorf("%s: got message %d of %s, want %d", s.kind, at, r.topic, offset)
			}
			if r.got != nil {
				r.got(offset)
			}
		}
	}
	return nil
}

// nextBody returns the body of the next reply, which must be a success or an empty pull. It aliases the buffer of in.
func nextBody(in *bufio.Reader) ([]byte, error) {
	frame, err := in.Peek(4)
	if err == nil {
		frame, err = in.Peek(4 + int(binary.BigEndian.Uint32(frame)))
	}
	if err != nil {
		return nil, err
	}
	header, body := splitFrame(frame)
	if !bytes.HasPrefix(header, okPrefix) && !bytes.HasPrefix(header, []byte(`{"code":19,`)) {
		return nil, fmt.Errorf("refused: %s", header)
	}
	_, err = in.Discard(len(frame))
	return body, err
}

func splitFrame(frame []byte) (header, body []byte) {
	end := 8 + binary.BigEndian.Uint32(frame[4:])
	return frame[8:end], frame[end:]
}

// pullRound reads a backlog with one connection for each queue.
func pullRound(t *testing.T, s subject, _ string, total int) sample {
	topic := s.backlog(t, total)
	before, start := cpuTime(t, s.pids), time.Now()
	var readers sync.WaitGroup
	for queue := range conns {
		readers.Go(func() {
			if err := (reader{topic: topic, queue: queue}).read(s, total/conns); err != nil {
				t.Error(err)
			}
		})
	}
	readers.Wait()
	return sample{messages: total, wall: time.Since(start), cpu: cpuTime(t, s.pids) - before}
}

// streamRows measures one producer and one consumer on one queue, from the first send to the last message read.
func streamRows(t *testing.T, subjects []subject) []row {
	r := row{work: "end to end, 16 B in batches, one queue", unit: "msg/s", rate: true, atLeast: 1e6}
	if !selected(t, r.work) {
		return nil
	}
	w := workload{name: r.work, messages: 1_600_000, peerMessages: 300_000, round: streamRound}
	for kind, samples := range w.run(t, subjects, "Stream") {
		for _, s := range samples {
			*r.of(kind) = max(*r.of(kind), s.rate())
		}
	}
	return []row{r}
}

func streamRound(t *testing.T, s subject, topic string, total int) sample {
	s.createTopic(t, topic, 1)
	defer s.flushed()
	done := make(chan error, 1)
	before, start := cpuTime(t, s.pids), time.Now()
	go func() { done <- reader{topic: topic, wait: true}.read(s, total) }()
	sendLoad{size: 16, batch: 100}.send(t, s, topic, 1, total)
	noError(t, <-done)
	return sample{messages: total, wall: time.Since(start), cpu: cpuTime(t, s.pids) - before}
}
