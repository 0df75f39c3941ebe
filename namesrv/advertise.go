package namesrv

import (
	"net/netip"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/handover"
	"github.com/wheelmq/wheelmq/internal/base/neighbors"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
)

// advertiseOf is like advertise, but omits the local broker if a fault rule hides it. An empty topic means the
// cluster.
func (s *Server) advertiseOf(conn remoting.Conn, topic string) Advertise {
	known := s.advertise(conn)
	if s.opts.Missing == nil {
		return known
	}
	asked, missing := false, false
	return func(r *Registration) string {
		if r.ConnID == 0 && !asked {
			asked, missing = true, s.opts.Missing(topic)
		}
		if r.ConnID == 0 && missing {
			return ""
		}
		return known(r)
	}
}

// advertise returns the address of each broker as the asking client should use it.
func (s *Server) advertise(conn remoting.Conn) Advertise {
	return func(r *Registration) string {
		reached := conn.LocalAddr().Addr()
		if r.AdvertisedTo != nil {
			if addr := r.AdvertisedTo(reached, conn.RemoteAddr().Addr()); addr != "" {
				return addr
			}
		}
		if r.LocalPort == 0 || !reached.IsValid() {
			return r.BrokerAddr
		}
		seen := netip.AddrPortFrom(reached.Unmap().WithZone(""), r.LocalPort).String()
		// Only an answer that RocketMQ would not give counts as a use.
		if seen == r.BrokerAddr || !s.opts.Differences.Use(difference.AdvertiseReachedAddress) {
			return r.BrokerAddr
		}
		return seen
	}
}

// nameSharedBroker tells a command that it can reach the local broker over this connection if the advertised address fails,
// as that of a published port does inside the container.
func (s *Server) nameSharedBroker(ex *remoting.Exchange) {
	if s.opts.SharedBroker == nil || ex.Conn == nil {
		return
	}
	if addr := s.opts.SharedBroker(ex.Conn.LocalAddr().Addr(), ex.Conn.RemoteAddr().Addr()); addr != "" {
		handover.SharedBroker{Advertised: addr, SameHost: !hostOf(ex.Conn).IsValid()}.AddTo(&ex.Reply)
	}
}

// overLoopback returns the AdvertisedTo of a broker on this machine, which gives addr to the clients that came over loopback.
func (s *Server) overLoopback(addr, registered string) func(reached, client netip.Addr) string {
	return func(reached, _ netip.Addr) string {
		if addr == registered || !reached.Unmap().IsLoopback() || !s.opts.Differences.Use(difference.AdvertiseReachedAddress) {
			return ""
		}
		return addr
	}
}

// publishedAt returns the AdvertisedTo of a broker in another container, which gives addr to the clients that came through this
// container's published port. inside, which may be nil, decides for the others.
func publishedAt(addr string, routes func() neighbors.Routes, inside func(reached, client netip.Addr) string) func(_, _ netip.Addr) string {
	return func(reached, client netip.Addr) string {
		switch {
		case routes().IsOutside(reached, client):
			return addr
		case inside != nil:
			return inside(reached, client)
		}
		return ""
	}
}

// noteTracking marks a loopback client that may be tracking a message. RocketMQ's tools look up a group's retry topic, request the
// cluster info, and call the message consumed only if its store host is the master's address there.
func (s *Server) noteTracking(conn remoting.Conn, topic string) {
	if conn != nil && topicname.IsRetry(topic) && conn.LocalAddr().Addr().Unmap().IsLoopback() {
		s.tracking.Store(conn.ID(), struct{}{})
	}
}

// unlessTracking gives the next cluster info of such a client the registered addresses of the brokers in other processes.
// Options.TracksMessage covers the local broker.
func (s *Server) unlessTracking(conn remoting.Conn, advertise Advertise) Advertise {
	if _, tracking := s.tracking.LoadAndDelete(conn.ID()); !tracking {
		return advertise
	}
	return func(r *Registration) string {
		if r.ConnID != 0 {
			return r.BrokerAddr
		}
		return advertise(r)
	}
}
