package node

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/registration"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/namesrv"
	"github.com/wheelmq/wheelmq/remoting"
)

// A localRegistration keeps one broker registered with the built-in name server.
type localRegistration struct {
	namesrv *namesrv.Server
	broker  *broker.Broker

	mu    sync.Mutex // guards the fields below, and keeps an older table from overwriting a newer one
	entry namesrv.Registration
	role  registration.Role
}

// register keeps the broker registered with the built-in name server and with those of namesrvAddr.
func (n *node) register(run *brokerRun) {
	if run.local != nil {
		run.local.start(n.member.Registration())
		run.registrations.onStop("built-in name server", func() { run.local.setRole(registration.Role{Hidden: true}) })
	}
	n.followAddress(run.broker, run.external)
	run.external.Start()
	n.followNameServers(run)
	run.registrations.onClose("external name servers", run.external.Close)
}

// followNameServers applies the changes of namesrvAddr, including one that has arrived since the port opened.
func (n *node) followNameServers(run *brokerRun) {
	var mu sync.Mutex // keeps an older list from overwriting a newer one
	apply := func() {
		mu.Lock()
		defer mu.Unlock()
		run.external.SetNameServers(n.externalNameServers(run.broker.Config()))
	}
	run.broker.OnConfigChange(func(_, _ *config.Config) { apply() })
	apply()
}

// unregisterSingle takes a stopping broker out of the routes while its port still serves. A replica closes its port first,
// because its replication has ended by now.
func (n *node) unregisterSingle(ctx context.Context) (err error) {
	if !n.member.MayChangeRole() {
		n.slot.use(func(run *brokerRun) { err = run.registrations.closeParts(ctx) })
	}
	return err
}

// newLocalRegistration returns nil without a built-in name server.
func (n *node) newLocalRegistration(b *broker.Broker) *localRegistration {
	if n.namesrv == nil {
		return nil
	}
	l := &localRegistration{namesrv: n.namesrv, broker: b, entry: namesrv.Registration{
		BrokerIdentity: n.identity(), ZoneName: n.cfg.Zone, KnowsActingMaster: true,
		HAServerAddr: n.cfg.haEndpoint().Beside(n.peerAddress()),
	}}
	if n.cfg.BrokerIP1 == "" {
		l.entry.LocalPort = n.ports.broker
	}
	if n.advertised.isSet() {
		l.entry.AdvertisedTo = n.advertised.to
	}
	return l
}

func (l *localRegistration) start(role registration.Role) {
	l.namesrv.OnOrderTopics(l.markOrdered)
	l.broker.Topics().OnChange(func(changed []*topic.Config, deleted []string) {
		for _, name := range deleted {
			// A slave's table may be older than the routes.
			if !l.broker.Standby() {
				l.namesrv.DeleteLocalTopic(name, l.entry.ClusterName)
			}
		}
		l.publish(func() remoting.TopicConfigWrapper { return l.broker.Topics().WrapperOf(names(changed)) })
	})
	l.setRole(role)
	l.namesrv.OnBrokersChanged(l.renew)
}

// renew registers again after another broker of the same name has taken this one's place, and has left.
func (l *localRegistration) renew() {
	l.mu.Lock()
	missing := !l.role.Hidden && l.namesrv.Group(l.entry.BrokerName)[l.role.BrokerID] == ""
	l.mu.Unlock()
	if missing {
		l.publish(l.broker.Topics().Wrapper)
	}
}

func (l *localRegistration) markOrdered() { l.broker.Topics().MarkOrdered(l.namesrv.OrderTopics()) }

func (l *localRegistration) setRole(role registration.Role) {
	l.mu.Lock()
	l.role = role
	if role.Hidden {
		l.namesrv.UnregisterLocal(l.entry.BrokerIdentity)
	}
	l.mu.Unlock()
	l.publish(l.broker.Topics().Wrapper)
}

func names(topics []*topic.Config) []string {
	return collect.Map(topics, func(t *topic.Config) string { return t.TopicName })
}

// publish registers the topics that read returns. The name server keeps the others.
func (l *localRegistration) publish(read func() remoting.TopicConfigWrapper) {
	defer l.markOrdered()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.role.Hidden {
		return
	}
	topics := read()
	topic.Restrict(topics.TopicConfigTable, l.broker.Permission())
	topics.DataVersion.StateVersion = cmp.Or(l.role.Epoch, topics.DataVersion.StateVersion)
	l.entry.BrokerID, l.entry.Topics = l.role.BrokerID, topics
	l.entry.RemoteMaster = l.role.RemoteMaster
	l.namesrv.RegisterLocal(l.entry)
}

// identity returns the name and address under which the broker registers.
func (n *node) identity() remoting.BrokerIdentity {
	return remoting.BrokerIdentity{
		BrokerName: n.cfg.BrokerName, ClusterName: n.cfg.BrokerClusterName,
		BrokerAddr: hostPort(cmp.Or(n.cfg.BrokerIP1, n.storeHost.Addr().String()), int(n.ports.broker)),
	}
}

// externalIdentity is identity for the name servers of namesrvAddr.
func (n *node) externalIdentity() remoting.BrokerIdentity {
	identity := n.identity()
	identity.BrokerAddr = cmp.Or(n.advertised.general, identity.BrokerAddr)
	return identity
}

func (n *node) newExternalRegistration(run *brokerRun) *registration.Service {
	b := run.broker
	// A broker that is bound to one address may reach a name server from another.
	bound, err := netip.ParseAddr(cmp.Or(n.cfg.BindAddress, "0.0.0.0"))
	fixed := n.cfg.BrokerIP1 != "" || n.advertised.general != "" || err != nil || !bound.IsUnspecified()
	return registration.New(registration.Options{
		NameServers: n.externalNameServers(b.Config()), Identity: n.externalIdentity(), Zone: n.cfg.Zone,
		Role: n.member.Registration(), HA: n.cfg.haEndpoint(),
		Topics: b.Topics(), PeriodMs: b.Config().RegisterNameServerPeriod,
		BrokerPermission: b.Permission,
		FixedAddress:     fixed, Only: n.namesrv == nil, WireClock: clock.Real{},
		Log: n.log.WithField("part", "registration"), Health: run.health, Dialer: n.dialer(), CutOff: n.cutOff.holds,
		OnMaster: n.member.NoteHAAddress, Published: n.advertised.published,
	})
}

// externalNameServers returns namesrvAddr without the built-in name server, which many files name.
// Registering there over the network would replace the address that each client is given by loopback.
func (n *node) externalNameServers(c *config.Config) []string {
	if n.namesrv == nil {
		return c.NameServers()
	}
	own := localAddr(c.BindAddress, n.ports.namesrv)
	return slices.DeleteFunc(c.NameServers(), func(addr string) bool {
		return strings.Replace(addr, "localhost:", "127.0.0.1:", 1) == own
	})
}

// route joins a topic's routes from the built-in and the external name servers. A broker may appear twice.
func (n *node) route(topicName string) remoting.TopicRouteData {
	route := n.builtInRoute(topicName)
	if run := n.slot.latest.Load(); run != nil {
		more, err := run.external.Route(topicName)
		if err != nil {
			n.log.WithError(err).WithField("topic", topicName).Warn("cannot fetch the topic's route from any name server")
		}
		route.BrokerDatas = append(route.BrokerDatas, more.BrokerDatas...)
		route.QueueDatas = append(route.QueueDatas, more.QueueDatas...)
	}
	return route
}

func (n *node) builtInRoute(topicName string) (route remoting.TopicRouteData) {
	if n.namesrv != nil {
		route = n.namesrv.Route(topicName)
	}
	return route
}
