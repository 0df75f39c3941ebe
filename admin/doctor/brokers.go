package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/handover"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// brokers checks the registrations, the topic's route and the brokers' addresses.
func (e *examiner) brokers(ctx context.Context, c *admin.Client) {
	registered, err := c.Brokers(ctx)
	if err != nil {
		e.report.fail(NameServerDown, fmt.Sprintf("cannot list the name server's brokers: %v", err))
		return
	}
	standbys := e.countMasters(ctx, c, len(registered))
	used := registered
	if e.Topic != "" && len(registered) > 0 {
		used = e.route(ctx, c, registered)
	}
	for _, b := range used {
		if e.reach(ctx, c, b) {
			e.checkAccess(ctx, c, b)
			e.checkBinding(ctx, c, b)
		}
	}
	if e.report.Fault != TLSMismatch && e.report.Fault != WrongKey { // no server would answer
		e.addFindings(ctx, c, slices.Concat(used, standbys))
	}
	e.compareGroups(ctx, c, registered)
}

// countMasters notes the broker groups that lack a master. That is a fault if no other has one, except at a standby site,
// whose standbys it returns.
func (e *examiner) countMasters(ctx context.Context, c *admin.Client, masters int) (standbys []admin.Broker) {
	groups, _ := c.Registered(ctx) // the same request has just succeeded
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		switch addrs := groups[name].BrokerAddrs; {
		case addrs[0] != "":
		case masters == 0 && e.checkStandby(ctx, c, name, addrs):
			standbys = append(standbys, admin.Broker{Name: name})
		default:
			e.report.WithoutMaster = append(e.report.WithoutMaster, name)
			e.checkSlaveReads(ctx, c, name, addrs)
		}
	}
	switch n := masters + len(standbys); {
	case n > 0:
		e.report.ok(fmt.Sprintf("brokers registered: %d", n))
		absent, _ := c.Absent(ctx) // likewise
		e.report.WithoutMaster = append(e.report.WithoutMaster, absent...)
	case len(groups) == 0:
		e.report.fail(NotRegistered, "no broker is registered with the name server: it is down, still starting, "+
			"or its namesrvAddr points to another name server")
	}
	return standbys
}

// checkSlaveReads warns if no slave of a group without a master lets consumers read the backlog.
func (e *examiner) checkSlaveReads(ctx context.Context, c *admin.Client, name string, slaves map[int64]string) {
	var rejecting []string
	for _, id := range slices.Sorted(maps.Keys(slaves)) {
		settings, _ := c.Config(ctx, admin.Broker{Name: name, Addr: slaves[id]}) // the findings name a slave that fails
		switch settings["slaveReadEnable"] {
		case "true":
			return
		case "false":
			rejecting = append(rejecting, slaves[id])
		}
	}
	if len(rejecting) > 0 {
		e.report.warn("consumers cannot read the backlog of " + name + " until it has a master; to let remoting consumers read from a slave, " +
			"set slaveReadEnable=true on " + strings.Join(rejecting, " or "))
	}
}

// checkStandby reports whether a group may lack its master here, because a standby follows it. The clients of a topic need more.
func (e *examiner) checkStandby(ctx context.Context, c *admin.Client, name string, slaves map[int64]string) bool {
	says := name + " has slaves but no master, so it accepts no messages"
	for _, addr := range slaves {
		s, err := c.ReplicaStatus(ctx, addr)
		if rpc.Code(err) == remoting.NoPermission {
			says = name + " has no master here, so it accepts no messages; this user lacks permission to check whether the site is a standby"
		}
		if err != nil || !s.Standby { // the findings name a slave that fails
			continue
		}
		says = name + " has only a standby here, so this site has no master until you run wheelmq promote --site"
		if s.Follows() && e.Topic == "" {
			e.report.ok(says)
			return true
		}
	}
	e.report.fail(NoMaster, says)
	return false
}

// route asks for the topic's route and returns its brokers.
func (e *examiner) route(ctx context.Context, c *admin.Client, registered []admin.Broker) []admin.Broker {
	route, err := c.Route(ctx, e.Topic)
	switch {
	case errors.Is(err, admin.ErrNotFound):
		// The topic may be missing because no producer reaches a broker to create it.
		for _, b := range registered {
			e.reach(ctx, c, b)
		}
		e.missing(ctx, c)
		return nil
	case err != nil:
		e.report.fail(NameServerDown, fmt.Sprintf("cannot fetch the route of %s: %v", e.Topic, err))
		return nil
	}
	read, written := route.Usable()
	switch {
	case len(route.Brokers) == 0:
		e.report.fail(TopicNotUsable, "the route of "+e.Topic+" has no master: only replicas are left, which accept no messages")
	case written == 0:
		e.report.fail(TopicNotUsable,
			"no queue of "+e.Topic+" is writable: it has no write queues, or the topic or its broker is read-only")
	case read == 0:
		e.report.fail(TopicNotUsable, "no queue of "+e.Topic+" is readable: it has no read queues, or its read permission is disabled")
	default:
		e.report.ok(fmt.Sprintf("%s has a route: %s to write to, %d to read",
			e.Topic, plural.Count(written, "queue"), read))
	}
	return route.Brokers
}

// missing reports a missing topic and whether a send would create it.
func (e *examiner) missing(ctx context.Context, c *admin.Client) {
	if down := e.report.WithoutMaster; len(down) > 0 {
		e.report.fail(TopicInDoubt, "no running broker group has the topic "+e.Topic+", but it may be on "+strings.Join(down, ", ")+
			", which has no master: run wheelmq cluster")
		return
	}
	says := "the topic " + e.Topic + " does not exist"
	if _, err := c.Route(ctx, message.TopicAutoCreate); err == nil {
		says += ": the first send creates it, but until then some consumers, such as Go's, fail to start: wheelmq topics create " +
			plaintext.ShellWord(e.Topic)
	} else {
		says += ", and automatic topic creation is disabled: wheelmq topics create " + plaintext.ShellWord(e.Topic)
	}
	e.report.fail(TopicMissing, says)
}

// reach reports whether a broker responds at its advertised address.
func (e *examiner) reach(ctx context.Context, c *admin.Client, b admin.Broker) bool {
	found, err := e.probe(ctx, b.Addr)
	if found == broker || found == nameServer {
		e.report.ok(b.Name + " responds at " + b.Addr + ", its advertised address")
		return true
	}
	why, condition := "another service responds there", ""
	switch found {
	case tlsMismatch:
		e.report.fail(TLSMismatch, err.Error())
		return false
	case connectionRefused:
		if e.InContainer && config.IsLoopbackAddress(b.Addr) && e.runsBeside(ctx, c, b) {
			e.report.warn(fmt.Sprintf("%s responds on the name server's port, but not at %s, its advertised address; that is expected inside "+
				"a container that publishes this port, where publishedAddress=%[2]s instead of advertise also serves clients in containers", b.Name, b.Addr))
			return true
		}
		why = "nothing is listening there"
	case unresponsive:
		e.report.fail(Unreachable, b.Name+" at "+b.Addr+", its advertised address, "+
			"accepts connections but does not respond: it is hung, or another service uses the port")
		return false
	case hangsUp:
		why, condition = "that address "+closesConnections, "if the server is not full, "
	case connectTimeout:
		why = fmt.Sprintf("the connection failed: %v", err)
	}
	says := fmt.Sprintf("clients are told that %s is at %s, but %s", b.Name, b.Addr, why)
	if config.IsLoopbackAddress(b.Addr) {
		says += "; that address works only on the broker's machine"
	}
	e.report.fail(Unreachable, says+": "+condition+"set brokerIP1 and listenPort of the broker, or advertise, to an address that clients can reach"+
		"; for the published port of a container, set publishedAddress instead, if the name server is in that container or on its network")
	return false
}

// runsBeside reports whether this command runs on the host or in the container of a broker, and reaches it through a name server's port.
func (e *examiner) runsBeside(ctx context.Context, c *admin.Client, b admin.Broker) bool {
	return slices.ContainsFunc(e.NameServers, func(addr string) bool {
		response, err := c.Request(ctx, addr, remoting.GetBrokerClusterInfo, &remoting.ClusterInfoRequest{Absent: true}, nil)
		return err == nil && handover.SharedBrokerOf(response) == handover.SharedBroker{Advertised: b.Addr, SameHost: true}
	})
}
