package admin

import (
	"context"

	"github.com/wheelmq/wheelmq/remoting"
)

// Local is a broker in this process. A Client with one opens no connection and sees no other broker.
type Local struct {
	Broker
	Call  func(ctx context.Context, code int32, ext *remoting.ExtWriter, body []byte) (*remoting.Command, error)
	Topic func(name string) *remoting.TopicConfig // nil if there is none
	// Group, if set, spares a change of one group the reading of all groups.
	Group func(name string) *remoting.SubscriptionGroupConfig
}
