package bench

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// popInvisible is how long a popped message stays away, far longer than a round.
const popInvisible = 10 * time.Minute

// popRows are what is measured: messages popped at a time, and how they are acknowledged.
var popRows = []popRow{
	{"32 at a time, acknowledged one by one", 32, 1, false},
	{"32 at a time, acknowledged together", 32, 1, true},
	{"one at a time, 16 pops in flight", 1, 16, false},
	{"one at a time", 1, 1, false},
}

type popRow struct {
	name         string
	most, flight int
	batch        bool
}

// TestPop prints server CPU µs per message that is popped and acknowledged. The topic is full before
// it begins; its consumers share all queues, as pop consumers do.
func TestPop(t *testing.T) {
	requireBench(t)
	servers := bothServers(t, nil)
	size := map[string]int{
		peer.Ours: envInt("WHEELMQ_BENCH_POPS", 200_000), peer.Real: envInt("WHEELMQ_BENCH_PEER_POPS", 20_000),
	}
	only := os.Getenv("WHEELMQ_BENCH_ROWS")
	rows := lists.Where(popRows, func(row popRow) bool { return only == "" || strings.Contains(only, row.name) })
	results := warmRounds(servers, len(rows), func(target *peer.Target, i, round int) sample {
		warmMemory(t)
		return popRound(t, target, fmt.Sprintf("Pop%d_%d", i, round), rows[i], size[target.Kind])
	})
	fmt.Printf("\n| popped and acknowledged, 128 B, %d consumers | ours µs | peer µs | peer/ours | ours /s | peer /s |\n|---|---|---|---|---|---|\n", conns)
	for i, row := range rows {
		o, p := results[i][peer.Ours], results[i][peer.Real]
		fmt.Printf("| %s | %s | %s | %s | %s | %s |\n", row.name, micros(o), micros(p), ratio(p, o), rate(o), rate(p))
	}
}

// popRound fills a topic and has consumers pop and acknowledge everything.
func popRound(t *testing.T, target *peer.Target, topic string, row popRow, total int) sample {
	t.Helper()
	sendPlain(t, target, topic, total, 128)
	flushed()
	before, start := cpuTime(t, target.PIDs()), time.Now()
	left := new(atomic.Int64)
	left.Store(int64(total))
	poppers := lists.Of(conns, func(int) *popper { return newPopper(t, target.BrokerAddr, topic, row, left) })
	together(t, conns, func(i int) error { return poppers[i].run() })
	wall := time.Since(start)
	flushed()
	assert.AtMost(t, -left.Load(), 0, "%s: %s: messages that came twice", target.Kind, topic)
	return sample{messages: total, wall: wall, cpu: cpuTime(t, target.PIDs()) - before}
}

// popper is one consumer: it pops, acknowledges what it got, and pops again.
type popper struct {
	nc    net.Conn
	topic string
	pop   prepared
	batch bool
	left  *atomic.Int64 // messages that nobody has acknowledged

	flight int // pops that are sent at once

	got  popped
	in   *replyCounter
	out  []byte
	sent int
	acks int // in out
}

const popGroup = "BenchPop"

func newPopper(t *testing.T, addr, topic string, row popRow, left *atomic.Int64) *popper {
	nc := require.Value(net.Dial("tcp", addr))(t)
	return &popper{nc: nc, topic: topic, batch: row.batch, flight: row.flight, left: left, in: newReplyCounter(nc), pop: prepare(wire.PopMessage, map[string]string{
		"consumerGroup": popGroup, "topic": topic, "queueId": "-1", "maxMsgNums": strconv.Itoa(row.most),
		"invisibleTime": strconv.FormatInt(popInvisible.Milliseconds(), 10), "pollTime": "0", "bornTime": "0",
		"initMode": "0", "expType": "TAG", "exp": "*", "order": "false",
	}, nil)}
}

func (p *popper) run() error {
	defer p.nc.Close()
	for p.left.Load() > 0 {
		if err := p.askMany(); err != nil {
			return err
		}
		acks := p.acks
		p.acks = 0
		if acks == 0 {
			continue
		}
		if _, err := p.nc.Write(p.out); err != nil {
			return err
		}
		for acks > 0 {
			n, err := p.in.next()
			if err != nil {
				return err
			}
			acks -= n
		}
	}
	return nil
}

// askMany sends the pops and prepares the acknowledgements of what they get.
func (p *popper) askMany() error {
	p.out = p.out[:0]
	for range p.flight {
		p.sent++
		p.out = p.pop.number(p.out, p.sent)
	}
	if _, err := p.nc.Write(p.out); err != nil {
		return err
	}
	p.out = p.out[:0]
	for answers := 0; answers < p.flight; {
		n, err := p.in.each(p.answered)
		if err != nil {
			return err
		}
		answers += n
	}
	return nil
}

// answered prepares the acknowledgements of what one pop got.
func (p *popper) answered(frame []byte) error {
	if !bytes.HasPrefix(frame[8:], okPrefix) {
		if code := string(frame[8:min(len(frame), 20)]); !strings.Contains(code, `:210,`) && !strings.Contains(code, `:209,`) {
			return fmt.Errorf("pop refused: %q", frame[8:])
		}
		return nil
	}
	a := &p.got
	if err := a.parse(frame); err != nil {
		return err
	}
	if p.batch {
		p.acks++
		p.out = a.batchAck(p.out, p.acks, p.topic)
	}
	for i := range a.queues {
		q := &a.queues[i]
		p.left.Add(-int64(len(q.offsets)))
		for _, offset := range q.offsets {
			if p.batch {
				break
			}
			p.acks++
			p.out = a.ack(p.out, p.acks, p.topic, q, offset)
		}
	}
	return nil
}

// popped is what the header of a pop's answer tells. It is read again and again, and what it has lies in the frame.
type popped struct {
	popTime, invisible, revive []byte
	queues                     []poppedQueue
	bits                       []byte
}

// poppedQueue are the messages of one queue. Retry is 0 for the topic itself.
type poppedQueue struct {
	retry, id, start []byte
	offsets          []int64
}

var errPopped = errors.New("the answer to a pop lacks what it needs")

// value is a field of a JSON header.
func value(frame []byte, name string) []byte {
	_, rest, _ := bytes.Cut(frame, []byte(name))
	return rest[:max(0, bytes.IndexByte(rest, '"'))]
}

func (a *popped) parse(frame []byte) error {
	frame = frame[:8+binary.BigEndian.Uint32(frame[4:])&0xFFFFFF]
	a.popTime, a.invisible, a.revive = value(frame, `"popTime":"`), value(frame, `"invisibleTime":"`), value(frame, `"reviveQid":"`)
	if len(a.popTime) == 0 || len(a.invisible) == 0 || len(a.revive) == 0 {
		return errPopped
	}
	starts, lists := value(frame, `"startOffsetInfo":"`), value(frame, `"msgOffsetInfo":"`)
	a.queues = a.queues[:0]
	for len(lists) > 0 {
		var start, list []byte
		start, starts, _ = bytes.Cut(starts, []byte(";"))
		list, lists, _ = bytes.Cut(lists, []byte(";"))
		if err := a.add(start, list); err != nil {
			return err
		}
	}
	return nil
}

// add adds a queue: where its batch begins, and its offsets.
func (a *popped) add(start, list []byte) error {
	if cap(a.queues) == len(a.queues) {
		a.queues = append(a.queues, poppedQueue{})
	} else {
		a.queues = a.queues[:len(a.queues)+1]
	}
	q := &a.queues[len(a.queues)-1]
	startAt, at := bytes.LastIndexByte(start, ' '), bytes.LastIndexByte(list, ' ')
	if at < 0 || startAt != at || !bytes.Equal(start[:at], list[:at]) {
		return fmt.Errorf("%w: %q and %q", errPopped, start, list)
	}
	q.retry, q.id, _ = bytes.Cut(list[:at], []byte(" "))
	q.start, q.offsets = start[at+1:], q.offsets[:0]
	offset := int64(0)
	for _, c := range list[at+1:] {
		if c == ',' {
			q.offsets, offset = append(q.offsets, offset), 0
			continue
		}
		offset = 10*offset + int64(c-'0')
	}
	q.offsets = append(q.offsets, offset)
	return nil
}

// request begins a frame; seal ends its header, and the body follows.
func request(dst []byte, code, n int) []byte {
	dst = strconv.AppendInt(append(append(dst, 0, 0, 0, 0, 0, 0, 0, 0), `{"code":`...), int64(code), 10)
	dst = strconv.AppendInt(append(dst, `,"flag":0,"language":"JAVA","opaque":`...), int64(n), 10)
	return append(dst, `,"serializeTypeCurrentRPC":"JSON","version":513,"extFields":{`...)
}

func seal(dst []byte, start int) []byte {
	dst = append(dst, "}}"...)
	binary.BigEndian.PutUint32(dst[start+4:], uint32(len(dst)-start-8))
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

// ack appends the request that acknowledges one message.
func (a *popped) ack(dst []byte, n int, topic string, q *poppedQueue, offset int64) []byte {
	start := len(dst)
	dst = append(append(request(dst, wire.AckMessage, n), `"consumerGroup":"`+popGroup+`","topic":"`...), topic...)
	dst = append(append(dst, `","queueId":"`...), q.id...)
	dst = strconv.AppendInt(append(dst, `","offset":"`...), offset, 10)
	dst = append(dst, `","extraInfo":"`...)
	for _, field := range [...][]byte{q.start, a.popTime, a.invisible, a.revive, q.retry} {
		dst = append(append(dst, field...), ' ')
	}
	dst = append(append(dst, "broker-a "...), q.id...)
	dst = append(strconv.AppendInt(append(dst, ' '), offset, 10), '"')
	return seal(dst, start)
}

// batchAck appends the request that acknowledges everything.
func (a *popped) batchAck(dst []byte, n int, topic string) []byte {
	start := len(dst)
	dst = seal(request(dst, wire.BatchAckMessage, n), start)
	body := len(dst)
	dst = append(dst, `{"brokerName":"broker-a","acks":[`...)
	for i := range a.queues {
		q := &a.queues[i]
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(append(dst, `{"c":"`+popGroup+`","t":"`...), topic...)
		for _, field := range [...]struct {
			name  string
			value []byte
		}{{`","r":"`, q.retry}, {`","so":`, q.start}, {`,"q":`, q.id}, {`,"rq":`, a.revive}, {`,"pt":`, a.popTime}, {`,"it":`, a.invisible}} {
			dst = append(append(dst, field.name...), field.value...)
		}
		dst = base64.StdEncoding.AppendEncode(append(dst, `,"b":"`...), a.bitsOf(q))
		dst = append(dst, `"}`...)
	}
	dst = append(dst, "]}"...)
	binary.BigEndian.PutUint32(dst[start:], binary.BigEndian.Uint32(dst[start:])+uint32(len(dst)-body))
	return dst
}

// bitsOf are the bytes of a Java BitSet: the offsets' distances from the beginning of their batch.
func (a *popped) bitsOf(q *poppedQueue) []byte {
	first := int64(0)
	for _, c := range q.start {
		first = 10*first + int64(c-'0')
	}
	a.bits = a.bits[:0]
	for _, offset := range q.offsets {
		bit := int(offset - first)
		for len(a.bits) <= bit/8 {
			a.bits = append(a.bits, 0)
		}
		a.bits[bit/8] |= 1 << (bit % 8)
	}
	return a.bits
}
