package bench

import (
	"bytes"
	"encoding/binary"

	"github.com/panjf2000/gnet/v2"
)

// nullSteadyRecord is the stored size of a steadyLoad's message.
const nullSteadyRecord = 1270

// A nullQueue keeps what a steadyLoad checks: the first eight bytes of each body.
type nullQueue struct {
	stamps []uint64
	held   []nullPull
}

type nullPull struct {
	conn   gnet.Conn
	opaque []byte // as in a header
}

func (s *nullServer) steadyQueue(header []byte, topicKey, queueKey string) *nullQueue {
	_, topic, _ := bytes.Cut(header, []byte(topicKey))
	topic, _, _ = bytes.Cut(topic, []byte(`"`))
	queues, id := s.steady[string(topic)], numberAfter(header, queueKey)
	for len(queues) <= id {
		queues = append(queues, new(nullQueue))
		s.steady[string(topic)] = queues
	}
	return queues[id]
}

func (s *nullServer) pullSteady(c gnet.Conn, header []byte) {
	q := s.steadyQueue(header, `"topic":"`, `"queueId":"`)
	if unread := q.stamps[numberAfter(header, `"queueOffset":"`):]; len(unread) > 0 {
		s.reply(header, s.steadyRecords(unread[:min(len(unread), pullSize)]))
		return
	}
	q.held = append(q.held, nullPull{c, bytes.Clone(header[bytes.Index(header, []byte(`opaque":`)):])})
}

func (s *nullServer) sendSteady(header, body []byte) {
	q := s.steadyQueue(header, `"b":"`, `"e":"`)
	q.stamps = append(q.stamps, binary.BigEndian.Uint64(body))
	records, own := s.steadyRecords(q.stamps[len(q.stamps)-1:]), len(s.out)
	for _, pull := range q.held {
		s.reply(pull.opaque, records)
		_, _ = pull.conn.Write(s.out[own:])
		s.out = s.out[:own]
	}
	q.held = q.held[:0]
	s.reply(header, nil)
}

func (s *nullServer) steadyRecords(stamps []uint64) []byte {
	for i, stamp := range stamps {
		record := s.scratch[i*nullSteadyRecord:]
		binary.BigEndian.PutUint32(record, nullSteadyRecord)
		binary.BigEndian.PutUint64(record[bodyAt:], stamp)
	}
	return s.scratch[:len(stamps)*nullSteadyRecord]
}
