package transaction

import (
	"slices"
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// A burst of checks ends at either limit.
const (
	burstMessages = 256
	burstBytes    = 1 << 20
)

// busyMs postpones a check while the transaction is being ended or its producer is congested.
const busyMs = 1000

// burst holds the counters and buffers for sending checks.
type burst struct {
	turn  uint64 // rotates over a group's producers
	body  []byte
	props []byte
	bytes int // of this burst
}

// checkDue sends one burst of due checks and returns the next due time. paused means that more are due.
func (w *worker) checkDue(now int64) (next int64, paused bool) {
	s := w.s
	q := s.opts.Store.Queue(topicHalf, 0)
	w.burst.bytes = 0
	for n := 0; len(w.checks.entries) > 0; {
		if e := w.checks.entries[0]; e.due > now {
			s.mu.Lock()
			gone := !s.ledger.isOpen(e.offset)
			w.checks.sweep(s.ledger.open, s.ledger.isOpen)
			s.mu.Unlock()
			if !gone {
				return w.checks.entries[0].due, false
			}
			if len(w.checks.entries) > 0 && w.checks.entries[0] == e {
				w.checks.pop()
			}
			continue
		}
		n++
		if n > burstMessages || w.burst.bytes >= burstBytes {
			return never, true
		}
		w.checkOne(q, w.checks.pop(), now)
	}
	return never, false
}

// checkOne checks, postpones or gives up one transaction.
func (w *worker) checkOne(q *store.ConsumeQueue, e entry, now int64) {
	s := w.s
	s.mu.Lock()
	open, asked := s.ledger.isOpen(e.offset), s.ledger.checkCount(e.offset)
	_, ending := s.ending[e.offset]
	s.mu.Unlock()
	switch {
	case !open:
		delete(w.unread, e.offset)
		return
	case ending:
		w.checks.push(entry{due: now + busyMs, offset: e.offset})
		return
	}
	again := e.due + s.rules.Load().IntervalMs
	if again <= now {
		again = now + s.rules.Load().IntervalMs
	}
	err := s.withHalf(q, e.offset, func(h *half) error {
		if w.replan(h, asked, now) {
			return nil
		}
		if now >= h.expires(&s.rules.Load().Times) || asked+h.checked >= max(1, s.rules.Load().checkMax) {
			return w.giveUp(h, asked+h.checked, now)
		}
		sent, later := w.sendCheck(h, asked+h.checked+1)
		if later {
			w.checks.push(entry{due: now + busyMs, offset: e.offset})
			return nil
		}
		if sent || !s.opts.Differences.Use(difference.ChecksNeedAProducer) {
			s.recordCheck(e.offset, asked+1)
		}
		w.checks.push(entry{due: min(again, h.expires(&s.rules.Load().Times)), offset: e.offset})
		return nil
	})
	if err != nil {
		w.postpone(q, e.offset, now, err)
	}
}

// recordCheck saves a half message's check count.
func (s *Service) recordCheck(offset int64, times int) {
	s.counts.asked.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ledger.setCheckCount(offset, times)
	s.ops.checked = append(s.ops.checked, offset)
	s.wakeForOps()
}

// setCheckCount changes a half message's check count in memory only.
func (s *Service) setCheckCount(offset int64, times int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ledger.setCheckCount(offset, times)
}

// sendCheck sends CHECK_TRANSACTION_STATE (39) to one producer. The sender has precedence: its local transaction may
// still be running, and another member that does not find it would roll the message back.
func (w *worker) sendCheck(h *half, times int) (sent, later bool) {
	opts, group := &w.s.opts, string(h.group)
	members := w.s.producersOf(h)
	if len(members) == 0 {
		opts.Log.WithFields(logrus.Fields{"group": group, "key": string(h.uniqKey)}).
			Debug("transaction check skipped: the group has no producer")
		return false, false
	}
	w.burst.turn++
	senders := opts.Producers.Senders(group, h.v.BornHost)
	if times > max(1, w.s.rules.Load().checkMax/2) {
		// A sender without a heartbeat may be the shared connection of a proxy or a slave, which must not use up all checks.
		senders = slices.DeleteFunc(senders, func(m client.Member) bool { return m.ClientID == "" })
	}
	same := slices.EqualFunc(senders, members, func(a, b client.Member) bool { return a.Conn.ID() == b.Conn.ID() })
	if len(senders) > 0 && !same && opts.Differences.Use(difference.ChecksGoToSender) {
		if sent, later = w.sendToOne(senders, h, times); sent || later {
			return sent, later
		}
	}
	return w.sendToOne(members, h, times)
}

// producersOf returns the clients that can be asked about a half message.
func (s *Service) producersOf(h *half) []client.Member {
	members := s.opts.Producers.Producers(string(h.group))
	if len(members) == 0 && s.opts.Virtual {
		// In real time, the sender's first heartbeat would arrive long before the transaction expires. A gRPC producer
		// registers as soon as it has a stream for checks, so it cannot be asked before that.
		return slices.DeleteFunc(s.opts.Producers.Senders(string(h.group), h.v.BornHost), usesGRPC)
	}
	return members
}

// sendToOne sends a check to the next of members that takes it. later reports that none did and one is congested.
func (w *worker) sendToOne(members []client.Member, h *half, times int) (sent, later bool) {
	for i := range members {
		m := &members[(w.burst.turn+uint64(i))%uint64(len(members))]
		if m.Conn.Closed() {
			continue
		}
		if w.congested(m) {
			later = true
			continue
		}
		w.s.awaitCheck(*m, h)
		// The response can arrive before send returns, and must find its check counted.
		w.s.setCheckCount(h.v.QueueOffset, times-h.checked)
		err := w.send(m, h, times)
		if err == nil {
			return true, false
		}
		w.s.setCheckCount(h.v.QueueOffset, times-h.checked-1)
		w.s.Responded(h.v.QueueOffset, true) // no response will come
		w.s.opts.Log.WithError(err).WithField("group", string(h.group)).Debug("cannot send a transaction check")
	}
	return false, later
}

// congested reports whether a producer has too much unread data; more could make the server close its connection. A
// virtual clock postpones nothing, because it would not reach the later time.
func (w *worker) congested(m *client.Member) bool {
	c, ok := m.Conn.(interface{ Unsent() int })
	return ok && !w.s.opts.Virtual && c.Unsent() > burstBytes
}

// send encodes and sends one check.
func (w *worker) send(m *client.Member, h *half, times int) error {
	a := &w.burst
	a.props = message.PropertySet(a.props[:0], h.v.Properties, message.PropertyCheckTimes, strconv.Itoa(times))
	rec := h.v.RecordFor(string(h.realTopic), h.realQueueID, a.props)
	size := message.EncodedLen(&rec)
	if cap(a.body) < size {
		a.body = make([]byte, size)
	}
	a.body = a.body[:size]
	message.Encode(a.body, &rec)
	message.Patch(a.body, h.v.QueueOffset, h.v.CommitLogOffset, h.v.StoreTimestamp)
	a.bytes += size

	var ext remoting.ExtWriter
	key := string(h.uniqKey)
	header := remoting.CheckTransactionStateRequest{
		Topic: message.TopicTransHalf, TranStateTableOffset: h.v.QueueOffset, CommitLogOffset: h.v.CommitLogOffset,
		MsgID: key, TransactionID: key, BrokerName: w.s.opts.Broker,
		OffsetMsgID: string(message.AppendOffsetID(nil, h.v.StoreHost, h.v.CommitLogOffset)),
	}
	remoting.EncodeHeader(&ext, &header)
	err := client.Notify(m.Conn, remoting.CheckTransactionState, &ext, a.body)
	if cap(a.body) > burstBytes {
		a.body = nil
	}
	return err
}
