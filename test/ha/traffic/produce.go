package traffic

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/wire"
)

const producerGroup = "wire"

// Level n waits n times levelStep; timers wait up to longestDelay.
const (
	levels       = 3
	levelStep    = 2 * time.Second
	longestDelay = levels * levelStep
)

// producer sends one message at a time.
type producer struct {
	*Traffic
	random *rand.Rand
	kinds  []history.Kind
	every  time.Duration // the mean pause
	routed bool
}

// produce is a session.
func (p *producer) produce(_ context.Context, c *wire.Conn) (func(context.Context) error, error) {
	go p.answerChecks(c)
	return func(ctx context.Context) error {
		defer pause(ctx, time.Duration(p.random.Int64N(int64(2*p.every))))
		return p.send(ctx, c)
	}, nil
}

func (p *producer) send(ctx context.Context, c *wire.Conn) error {
	s, request := p.compose()
	answer, err := c.Do(ctx, wire.SendMessageV2, request.Header(), request.Body)
	s.Ended = time.Now()
	if err == nil && answer.Code == wire.Success {
		host, offset, err := wire.ParseMsgID(answer.Ext["msgId"])
		assert.NoError(p.tb, err, "the answer to %s", s.ID)
		s.Broker, s.LogOffset, s.QueueOffset = host.String(), offset, number(answer, "queueOffset")
	} else if err == nil && p.routed {
		p.note("send", fmt.Errorf("%v", answer))
	}
	p.recordSend(s, p.routed)
	// A third of the transactions waits for the broker's check.
	if request.SysFlag == wire.TransactionPrepared && s.Acknowledged() && p.random.IntN(3) > 0 {
		return end(c, s, s.LogOffset, s.QueueOffset, false)
	}
	return err
}

func (p *producer) compose() (history.Send, wire.Send) {
	kind := p.kinds[p.random.IntN(len(p.kinds))]
	s := history.Send{
		ID: fmt.Sprintf("%s-%d", kind, p.serial.Add(1)), Kind: kind, Queue: p.random.IntN(queues), Began: time.Now(),
	}
	request := wire.Send{
		Topic: Topic, QueueID: s.Queue, Properties: wire.Properties("UNIQ_KEY", s.ID),
		Body: fmt.Appendf(nil, "%s %*s", s.ID, p.random.IntN(1000), ""),
	}
	add := func(name string, value any) { request.Properties += wire.Properties(name, fmt.Sprint(value)) }
	delay := time.Duration(1+p.random.Int64N(longestDelay.Milliseconds())) * time.Millisecond
	// Brokers count in whole milliseconds.
	now := s.Began.Truncate(time.Millisecond)
	switch kind {
	case history.Level:
		level := 1 + p.random.IntN(levels)
		s.Due = now.Add(time.Duration(level) * levelStep)
		add("DELAY", level)
	case history.After:
		s.Due = now.Add(delay)
		add("TIMER_DELAY_MS", delay.Milliseconds())
	case history.At:
		if p.random.IntN(3) == 0 {
			delay += p.opts.Far
		}
		s.Due = now.Add(delay)
		add("TIMER_DELIVER_MS", s.Due.UnixMilli())
	case history.Transaction, history.Rollback:
		request.SysFlag = wire.TransactionPrepared
		add("TRAN_MSG", true)
		add("PGROUP", producerGroup)
	}
	return s, request
}

// idOf returns the ID in a body.
func idOf(body []byte) string { return string(bytes.TrimRight(body, " ")) }

// standBy is the session of a producer that only answers checks.
func (t *Traffic) standBy(_ context.Context, c *wire.Conn) (func(context.Context) error, error) {
	go t.answerChecks(c)
	body := fmt.Appendf(nil, `{"clientID":"checks","consumerDataSet":[],"producerDataSet":[{"groupName":%q}]}`, producerGroup)
	return func(ctx context.Context) error {
		_, err := call(ctx, c, wire.Heartbeat, nil, body)
		pause(ctx, time.Second)
		return err
	}, nil
}

// answerChecks answers the broker's questions about transactions until the connection ends.
func (t *Traffic) answerChecks(c *wire.Conn) {
	for {
		select {
		case <-c.Closed():
			return
		case f := <-c.Requests():
			if s, ended := t.findSend(f.Ext["msgId"]); ended && f.Code == wire.CheckTransactionState {
				// After a failed answer the broker asks again.
				_ = end(c, s, number(f, "commitLogOffset"), number(f, "tranStateTableOffset"), true)
			}
		}
	}
}

// end commits or rolls back. Like the official clients it rolls back what was not acknowledged, and awaits no answer.
func end(c *wire.Conn, s history.Send, logOffset, queueOffset int64, checked bool) error {
	how := wire.RollbackTransaction
	if s.Owed() {
		how = wire.CommitTransaction
	}
	half := wire.Half{Group: producerGroup, UniqKey: s.ID, CommitLogOffset: logOffset, QueueOffset: queueOffset}
	return c.Oneway(wire.EndTransaction, half.EndHeader(how, checked), nil)
}

// number returns a field of a frame, or 0.
func number(f *wire.Frame, name string) int64 {
	n, _ := strconv.ParseInt(f.Ext[name], 10, 64)
	return n
}
