package compat

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// decisions is an application that says at once what the tag of a message asks for, and says the
// same later when the tag asks it to wait.
type decisions struct {
	mu    sync.Mutex
	asked map[string]int // questions of the broker per body
}

func (d *decisions) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	switch m.GetTags() {
	case "commit":
		return primitive.CommitMessageState
	case "rollback":
		return primitive.RollbackMessageState
	}
	return primitive.UnkonwnState
}

func (d *decisions) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.asked[string(m.Body)]++
	// On a busy machine a check can overtake the commit, and a rollback would then drop the message.
	if strings.HasPrefix(m.GetTags(), "commit") {
		return primitive.CommitMessageState
	}
	return primitive.RollbackMessageState
}

// TestTransactions_ArriveWhenCommitted at once, or when the broker asks; never when rolled back.
func TestTransactions_ArriveWhenCommitted(t *testing.T) {
	l := parallelLab(t, 2)
	box := l.consume(t)
	d := &decisions{asked: make(map[string]int)}
	p := l.transactionProducer(t, d)
	var want []string
	for _, tag := range []string{"commit", "rollback", "commit later", "rollback later"} {
		for _, body := range numbered(tag, 5) {
			m := primitive.NewMessage(l.topic, []byte(body)).WithTag(tag).WithKeys([]string{"key " + body})
			m.WithProperty("mine", "yes")
			result := require.Value(p.SendMessageInTransaction(t.Context(), m))(t)
			require.Equal(t, result.Status, primitive.SendOK, "send of %q: %v", body, result)
			if tag == "commit" || tag == "commit later" {
				want = append(want, body)
			}
		}
	}
	box.wantOnce(t, want...)
	suite.Eventually(t, limit, "the broker asks about everything that is open", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return consumedOf(slices.Concat(numbered("commit later", 5), numbered("rollback later", 5)), d.asked) == 10
	})
	for _, a := range box.all() {
		if a.GetKeys() != "key "+string(a.Body) || a.GetProperty("mine") != "yes" || a.TransactionId == "" {
			t.Errorf("%q arrived with key %q, property %q, transaction %q", a.Body, a.GetKeys(), a.GetProperty("mine"), a.TransactionId)
		}
	}
	l.settle(t, len(want))
}

// checkCounter leaves every transaction open and gives one fixed answer to checks.
type checkCounter struct {
	answer primitive.LocalTransactionState
	checks atomic.Int64
}

func (*checkCounter) ExecuteLocalTransaction(*primitive.Message) primitive.LocalTransactionState {
	return primitive.UnkonwnState
}

func (c *checkCounter) CheckLocalTransaction(*primitive.MessageExt) primitive.LocalTransactionState {
	c.checks.Add(1)
	return c.answer
}

func TestTransactions_ChecksGoToTheSenderUntilItIsGone(t *testing.T) {
	l := parallelLab(t, 1)
	box := l.consume(t)
	send := func(p rocketmq.TransactionProducer, bodies ...string) {
		for _, body := range bodies {
			require.Value(p.SendMessageInTransaction(t.Context(), primitive.NewMessage(l.topic, []byte(body))))(t)
		}
	}
	// The commit of its own message proves that the broker knows the other member.
	other := &checkCounter{answer: primitive.CommitMessageState}
	send(l.transactionProducer(t, other), "other")
	box.wantOnce(t, "other")
	other.checks.Store(0)

	sender := &checkCounter{answer: primitive.UnkonwnState}
	p, bodies := l.transactionProducer(t, sender), numbered("sender", 10)
	send(p, bodies...)
	suite.Eventually(t, limit, "ten checks", func() bool { return sender.checks.Load()+other.checks.Load() >= 10 })
	suite.Differs(t, "compat/checks-go-to-sender", other.checks.Load() == 0,
		"another member was asked while the sender was connected")

	require.NoError(t, p.Shutdown())
	box.wantOnce(t, append(bodies, "other")...)
}

func (l *lab) transactionProducer(t *testing.T, listener primitive.TransactionListener) rocketmq.TransactionProducer {
	t.Helper()
	p, err := rocketmq.NewTransactionProducer(listener,
		producer.WithNameServer(l.nameServer()),
		producer.WithGroupName(l.group+"-producers"),
		producer.WithInstanceName(goclient.InstanceName()),
		producer.WithSendMsgTimeout(wire.Timeout),
	)
	require.NoError(t, err)
	require.NoError(t, p.Start())
	t.Cleanup(func() { _ = p.Shutdown() })
	return p
}
