package client

import (
	"fmt"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
)

// opaques numbers the oneway requests to clients.
var opaques atomic.Int32

// notifyFrame returns a new rebalance notification. Send takes ownership, so each connection needs its own.
func notifyFrame(group string) []byte {
	ext := rpc.Ext(&remoting.NotifyConsumerIdsChangedRequest{ConsumerGroup: group})
	return remoting.AppendRequest(nil, remoting.NotifyConsumerIDsChanged, opaques.Add(1), remoting.FlagOneway, ext, nil)
}

// Notify sends a oneway request to a client.
func Notify(conn remoting.Conn, code int32, ext *remoting.ExtWriter, body []byte) error {
	frame := remoting.AppendRequest(nil, code, opaques.Add(1), remoting.FlagOneway, ext, body)
	if err := conn.Send(frame); err != nil {
		return fmt.Errorf("client: code %d to %s: %w", code, conn.RemoteAddr(), err)
	}
	return nil
}

// Rebalance asks the members of a group to rebalance, if the group takes notifications.
func (r *Registry) Rebalance(group []byte) {
	var conns []remoting.Conn
	r.mu.RLock()
	if g := r.consumers[string(group)]; g != nil {
		conns = g.conns()
	}
	r.mu.RUnlock()
	r.announce([]change{{string(group), conns}})
}

// RebalanceOne asks the consumer on a connection to rebalance, even if it is not registered.
func (r *Registry) RebalanceOne(conn remoting.Conn, group string) {
	r.announce([]change{{group, []remoting.Conn{conn}}})
}

// change lists the connections to notify about a group.
type change struct {
	group string
	conns []remoting.Conn
}

// announce sends the notifications. r.mu must not be held: a failed Send calls ConnClosed.
func (r *Registry) announce(changes []change) {
	for _, c := range changes {
		for _, conn := range c.conns {
			if err := conn.Send(notifyFrame(c.group)); err != nil {
				r.opts.Log.WithError(err).WithFields(logrus.Fields{"group": c.group, "remote": conn.RemoteAddr().String()}).
					Debug("cannot send a rebalance notification")
			}
		}
	}
}
