package wheelmqtest

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/remoting"
)

// Rule describes a fault. See fault.Rule.
type Rule = fault.Rule

// Common request codes for rules. Package remoting has the others.
const (
	SendMessage          = remoting.SendMessage
	SendMessageV2        = remoting.SendMessageV2
	SendBatchMessage     = remoting.SendBatchMessage
	PullMessage          = remoting.PullMessage
	QueryConsumerOffset  = remoting.QueryConsumerOffset
	UpdateConsumerOffset = remoting.UpdateConsumerOffset
	ConsumerSendMsgBack  = remoting.ConsumerSendMsgBack
	Heartbeat            = remoting.HeartBeat
	GetRouteInfoByTopic  = remoting.GetRouteInfoByTopic
	PopMessage           = remoting.PopMessage // also gRPC's ReceiveMessage
	AckMessage           = remoting.AckMessage
	ChangeInvisibleTime  = remoting.ChangeMessageInvisibleTime
	EndTransaction       = remoting.EndTransaction
	RecallMessage        = remoting.RecallMessage
)

// Common response codes for rules.
const (
	SystemError         = remoting.SystemError
	SystemBusy          = remoting.SystemBusy
	FlushDiskTimeout    = remoting.FlushDiskTimeout
	MessageIllegal      = remoting.MessageIllegal
	ServiceNotAvailable = remoting.ServiceNotAvailable
	NoPermission        = remoting.NoPermission
	TopicNotExist       = remoting.TopicNotExist
)

// Fault is an added rule.
type Fault struct {
	mq *Broker
	f  *fault.Fault
}

// Fault adds a rule. It applies until Remove, or Count times.
func (mq *Broker) Fault(rule Rule) *Fault {
	mq.t.Helper()
	f, err := mq.Control().AddFault(rule)
	mq.must("fault", err)
	return &Fault{mq, f}
}

// ID returns the rule's name in logs and in the exchange table.
func (f *Fault) ID() string { return f.f.ID() }

// Hits returns how often the rule has applied.
func (f *Fault) Hits() int { return int(f.f.Hits()) }

// Wait waits, in real time, until the rule has applied n times.
func (f *Fault) Wait(n int, timeout time.Duration) {
	f.mq.t.Helper()
	f.mq.within("wait for fault "+f.ID(), timeout, func(ctx context.Context) error { return f.f.Wait(ctx, int64(n)) })
}

// Remove deactivates the rule.
func (f *Fault) Remove() { f.f.Remove() }
