package proxy_test

import (
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func withKey(key string, sys *v2.SystemProperties) *v2.Message {
	m := newMessage("m", sys)
	m.UserProperties = map[string]string{"WMQ_DEDUP_KEY": key}
	return m
}

func (u *user) sendOnce(messages ...*v2.Message) []*v2.SendResultEntry {
	u.Helper()
	response := u.trySend(messages...)
	u.status(response, v2.Code_OK)
	return response.Entries
}

func (l *lab) repeats(got, first *v2.SendResultEntry) {
	l.Helper()
	l.equal(got.MessageId+got.RecallHandle, first.MessageId+first.RecallHandle)
	l.equal(got.Offset, first.Offset)
	l.equal(got.Status.Code, v2.Code_OK)
	l.contains(got.Status.Message, "(duplicate)")
}

func TestDuplicates_GetTheFirstAnswer(t *testing.T) {
	both(t, func(l *lab) {
		u := l.createTopic("NORMAL", 1).connect()
		first := u.sendOnce(withKey("a", nil))[0]
		l.repeats(u.sendOnce(withKey("a", nil))[0], first)
		batch := u.sendOnce(withKey("b", nil), withKey("a", nil), withKey("c", nil), withKey("b", nil))
		l.repeats(batch[1], first)
		l.repeats(batch[3], batch[0])
		l.equal(batch[2].Offset, int64(2))

		l.createTopic("DELAY", 1)
		later := func() *v2.SystemProperties {
			return &v2.SystemProperties{DeliveryTimestamp: timestamppb.New(time.Now().Add(time.Hour))}
		}
		first = u.sendOnce(withKey("d", later()))[0]
		l.repeats(u.sendOnce(withKey("d", later()))[0], first)
		b := l.broker.Control().Broker()
		l.equal(b.TopicDedup(b.TopicConfig("T")).Dropped, int64(4))
	})
}

func TestDuplicates_OfATransactionEndHarmlessly(t *testing.T) {
	bothConnected(t, func(l *lab, u *user) {
		half := func() *v2.Message { return withKey("k", &v2.SystemProperties{MessageType: v2.MessageType_TRANSACTION}) }
		l.status(u.end(u.sendOnce(half())[0].TransactionId, v2.TransactionResolution_ROLLBACK), v2.Code_OK)
		m := half()
		first, retried := u.sendOnce(m)[0], u.sendOnce(m)[0]
		l.repeats(retried, first)
		l.status(u.end(retried.TransactionId, v2.TransactionResolution_COMMIT), v2.Code_OK)
		for _, how := range []v2.TransactionResolution{v2.TransactionResolution_ROLLBACK, v2.TransactionResolution_COMMIT} {
			again := u.sendOnce(half())[0]
			l.repeats(again, first)
			l.status(u.end(again.TransactionId, how), v2.Code_OK)
		}
		l.status(u.ack(u.receiveOne(1)), v2.Code_OK)
		u.nothingAfter(0)
	})
}
