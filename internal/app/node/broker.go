package node

import (
	"context"
	"errors"
	"net/netip"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/auth/access"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/forward"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/internal/disk/declared"
	"github.com/wheelmq/wheelmq/internal/disk/pages"
	"github.com/wheelmq/wheelmq/metrics"
)

func (n *node) startBroker() error {
	if n.memory == nil {
		pages.Resident([]byte{0}) // shows a refusal before the first consumer meets it
	}
	var err error
	if n.advertised, err = advertisedBy(n.cfg.Config); err != nil {
		return err
	}
	host, why, err := n.findHost()
	if err != nil {
		return err
	}
	n.storeHost = netip.AddrPortFrom(host, n.ports.broker)
	if n.member, err = n.newMember(); err != nil {
		return err
	}
	n.slot.forwarder = forward.NewWithClock(n.member, n.toMaster(n.proxyDialer()), n.differences, clock.Real{})
	n.onClose("forwarder", func(context.Context) error { return n.slot.forwarder.Close() })
	run, err := n.openFirstRun()
	if err != nil {
		return err
	}
	if err := n.startRun(run); err != nil {
		return err
	}
	n.onClose("broker", n.closeRun)
	// A broker that cannot open its port must not replace the registration of the one that has it.
	if err := n.listenBroker(run.broker.Router()); err != nil {
		return err
	}
	n.register(run)
	n.onClose("registrations", n.unregisterSingle)
	n.log.WithFields(logrus.Fields{"address": n.storeHost, "why": why}).Info("broker address in message ids")
	if n.sharesRequests() {
		return n.listenNameServer()
	}
	return nil
}

// openFirstRun opens the broker, and then the message clock and the users, which write to the locked store.
func (n *node) openFirstRun() (*brokerRun, error) {
	if n.cfg.Test != nil && n.cfg.Test.VirtualClock {
		n.clock = clock.NewVirtual(n.cfg.Test.start())
	} else {
		n.clock = clock.OpenTimeline(n.timeline())
	}
	n.notices.Clock = n.clock
	run, err := n.openRun()
	if err != nil {
		return nil, err
	}
	if timeline, ok := n.clock.(*clock.Timeline); ok {
		timeline.NotBefore(run.broker.LastTimestamp())
		err = n.startTimeline(timeline)
	}
	if err == nil {
		err = n.loadUsers(access.Host{FS: n.storeFS()})
	}
	if err != nil {
		return nil, errors.Join(err, run.broker.Close())
	}
	return run, nil
}

// openRun opens the store and assembles a broker.
func (n *node) openRun() (run *brokerRun, err error) {
	run = &brokerRun{scope: newScope()}
	check := n.access.BrokerStep(func(offset int64) (string, bool) { return run.broker.TopicAt(offset) })
	_, standby := n.member.Master()
	run.broker, err = broker.New(broker.Options{
		Member: n.member, Standby: standby, PeerDialer: n.dialer(), Forwarder: n.slot.forwarder,
		Config: n.brokerConfig(), Memory: n.memory, StoreHost: n.storeHost, Clock: n.clock, WireClock: clock.Real{},
		Before: append(n.heartbeatSteps(), n.before("broker", check)...), Users: n.access.UserAdmin(), Secret: n.access.Secret(), Log: n.log,
		Metrics: n.labelled(run.metrics), Health: run.health, Differences: n.differences, Notices: &n.notices,
		BuiltInRoute: n.builtInRoute, NameServers: n.externalNameServers, RequireGet: n.access.RequireGet, Sender: n.access.Sender,
		Rights: n.access, Guard: n.access.Guard(), WrapRoutes: n.tracks.observe, Restarted: n.restarted,
		Faults: n.faults, Rewound: n.rewound, Boot: clock.BootID(), Budget: n.budget, TrackInFlight: n.cfg.Test != nil,
		ExpireFiles: n.cfg.Test != nil && n.cfg.Test.ExpireFiles, Operate: n.operate, Findings: n.findings, EarlyChecks: n.cfg.Test != nil,
		Started: n.started.Load, Route: n.route, Dialer: n.proxyDialer(), QueryQueue: n.slot.queryQueue, OnStep: func(step string) { n.step.Store(&step) },
	})
	return run, err
}

// startRun starts the broker and directs requests to it. The caller registers it. After an error the run is closed.
func (n *node) startRun(run *brokerRun) error {
	run.onClose("store and services", func(context.Context) error { return run.broker.Close() })
	if err := run.broker.Start(); err != nil {
		return errors.Join(err, run.closeParts(context.Background()))
	}
	run.local = n.newLocalRegistration(run.broker)
	run.external = n.newExternalRegistration(run)
	run.onClose("registrations", run.registrations.closeParts)
	n.slot.swap(run)
	return nil
}

// closeRun stops the last run, unless it has stopped already. A stuck request must not keep the store from being flushed.
func (n *node) closeRun(ctx context.Context) error {
	run, inUse := n.slot.empty(ctx)
	if inUse {
		n.log.Warn("closing the store although a request is still running after the shutdown deadline")
	}
	return run.closeParts(ctx)
}

// labelled returns a registerer that adds the labels of RocketMQ's broker metrics.
func (n *node) labelled(registry *scrape.Registry) *scrape.Registry {
	return registry.With(prometheus.Labels{
		"cluster": n.cfg.BrokerClusterName, "node_id": n.cfg.BrokerName, "node_type": "broker", "otel_scope_name": "broker-meter",
	})
}

func (n *node) timeline() clock.TimelineOptions {
	opts := clock.TimelineOptions{Log: n.log.WithField("part", "clock"), Wall: n.cfg.wall}
	if n.memory == nil {
		opts.File = filepath.Join(n.cfg.StorePathRootDir, declared.ClockFile)
	}
	return opts
}

// startTimeline starts the message clock. It is closed after the broker, which needs it.
func (n *node) startTimeline(timeline *clock.Timeline) error {
	timeline.Start()
	n.onClose("clock", func(context.Context) error { return timeline.Close() })
	n.health.Register("clock", func() health.Result {
		if err := timeline.LoadError(); err != nil {
			return health.Result{
				State:  health.Degraded,
				Reason: "the saved message clock was unreadable; if the wall clock was ever stepped, pending delays have moved: " + err.Error(),
			}
		}
		if err := timeline.SaveError(); err != nil {
			return health.Result{
				State: health.Degraded, Reason: "cannot save the message clock; it may jump after a restart: " + err.Error(),
			}
		}
		return health.Result{State: health.Up}
	})
	return metrics.Register(n.metrics, "wheelmq", metrics.Gauge("wheelmq_clock_wall_offset_ms",
		"Wall clock minus message clock; the message clock ignores steps of the wall clock.",
		func() int64 { return timeline.WallOffset().Milliseconds() }))
}
