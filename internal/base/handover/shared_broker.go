package handover

import "github.com/wheelmq/wheelmq/remoting"

const (
	sharedBrokerField = "wheelmqSharedBroker"
	sameHostField     = "wheelmqSameHost"
)

// A SharedBroker answers on a name server's port too. The name server tells WheelMQ's own clients, with a route or the cluster info.
type SharedBroker struct {
	Advertised string // its configured address for this client; empty if there is no such broker
	SameHost   bool   // the client is on the broker's own host or in its container
}

// AddTo adds b to a reply.
func (b SharedBroker) AddTo(reply *remoting.Reply) {
	reply.Ext.String(sharedBrokerField, b.Advertised)
	if b.SameHost {
		reply.Ext.Bool(sameHostField, true)
	}
}

// SharedBrokerOf is the inverse of AddTo.
func SharedBrokerOf(response *remoting.Command) SharedBroker {
	advertised, _ := response.Ext.Get(sharedBrokerField)
	_, sameHost := response.Ext.Get(sameHostField)
	return SharedBroker{Advertised: string(advertised), SameHost: sameHost}
}
