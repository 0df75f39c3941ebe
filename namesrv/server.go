package namesrv

import (
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/metrics"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
	"github.com/wheelmq/wheelmq/store/region"
)

// RetryShare returns the queues that the local broker will give a retry topic at the first heartbeat of its group.
type RetryShare func(topic string) (queues remoting.QueueData, ok bool)

// TopicEnsurer creates a retry topic on the local broker and reports whether the topic exists.
//
// Deprecated: a route query should create nothing. Use RetryShare.
type TopicEnsurer func(topic string) bool

// Options configures a Server.
type Options struct {
	WireClock   clock.Clock
	Log         logrus.FieldLogger
	Differences *difference.Set
	// Settings are values of name server keys, e.g. orderMessageEnable, listenPort.
	Settings map[string]string
	// Missing, if set, reports whether a fault rule hides the local broker from a topic's route, or from the cluster
	// info if topic is empty. It is called at most once per reply.
	Missing func(topic string) bool
	// TracksMessage, if set, reports whether a client needs the cluster info only to compare it with a message's store host.
	TracksMessage func(remoting.Conn) bool
	// SharedBroker, if set, returns the address that is configured for a client, of a broker that also answers on the name
	// server's port. It may return "".
	SharedBroker func(reached, client netip.Addr) string
	// MayConsume, if set, decides whether a route query is shown its sender's future retry topic.
	MayConsume func(ex *remoting.Exchange, topic string) bool
	// Restricted, if set, reports whether the sender of a request has limited permissions.
	Restricted func(ex *remoting.Exchange) bool
	// CreateTopic, if set, creates a missing topic on the local broker before a client's lookup is answered. It may block.
	CreateTopic func(topic string) error
	// CreateDeadLetters, if set, does the same for a dead-letter topic.
	CreateDeadLetters func(topic string) error
	// ProcessFindings, if set, returns findings of this process that no broker reports.
	ProcessFindings func() []finding.Finding

	Memory  *memory.Budget        // may be nil
	Health  *health.Registry      // may be nil
	Metrics prometheus.Registerer // may be nil
}

// Server is the name server without its socket.
type Server struct {
	opts     Options
	table    *Table
	kv       *kvConfig
	config   *settings
	gauges   []prometheus.Collector
	relays   map[string]openRelay // by broker name
	retry    RetryShare
	doubt    doubt
	early    earlyQueries
	waiting  waiting
	unrouted unrouted
	tracking sync.Map // IDs of connections; see noteTracking
	loops    crashLoops
	failed   failedSends
	loopback loopbackRoutes
	kick     tasks.Signal
	tasks    *tasks.Group

	onBrokers atomic.Pointer[func()]
}

// New returns a Server.
func New(opts Options) *Server {
	s := &Server{opts: opts, table: NewTable(), kv: newKVConfig(), config: newSettings(opts.Settings),
		relays: make(map[string]openRelay), kick: tasks.NewSignal(), tasks: tasks.New(opts.WireClock)}
	s.table.nowMs = func() int64 { return s.opts.WireClock.NowMillis() }
	s.table.startedMs, s.table.log = s.table.nowMs(), opts.Log
	s.doubt.clients = make(map[uint64]remoting.Conn)
	s.doubt.closingConns = make(map[uint64]*closingConn)
	s.gauges = []prometheus.Collector{
		metrics.Gauge("wheelmq_namesrv_brokers", "Broker addresses registered with the name server.",
			func() int { n, _ := s.table.Counts(); return n }),
		metrics.Gauge("wheelmq_namesrv_groups_missing", "Broker groups that have lost their last broker and were not forgotten.", s.table.countAbsent),
		metrics.Gauge("wheelmq_namesrv_topics", "Topics that the name server knows.",
			func() int { _, n := s.table.Counts(); return n }),
	}
	return s
}

// KVConfigLost reports whether OpenKVConfig has set a damaged file aside.
func (s *Server) KVConfigLost() bool { return s.kv.lost }

// OpenKVConfig reads kvConfig.json and writes every later change to that file. Without this call, which must come before
// Start, the configuration lives in memory.
func (s *Server) OpenKVConfig(tree region.FS, name string) error {
	s.config.set("kvConfigPath", name)
	return s.kv.open(tree, name, s.opts.Log)
}

// SetRetryShare sets the function that describes a missing retry topic. Call it before Start.
func (s *Server) SetRetryShare(share RetryShare) { s.retry = share }

// SetTopicEnsurer sets the function that creates a missing retry topic. Call it before Start.
//
// Deprecated: use SetRetryShare.
func (s *Server) SetTopicEnsurer(ensure TopicEnsurer) {
	s.SetRetryShare(func(topic string) (remoting.QueueData, bool) {
		if !ensure(topic) {
			return remoting.QueueData{}, false
		}
		route, ok := s.table.Route(topic, func(r *Registration) string { return r.BrokerAddr })
		if !ok {
			return remoting.QueueData{}, false
		}
		return route.QueueDatas[0], true
	})
}

// Start begins to expire silent brokers.
func (s *Server) Start() {
	s.doubt.sureSinceMs = s.opts.WireClock.NowMillis()
	if s.opts.Health != nil {
		s.opts.Health.Register("nameServer", s.check)
	}
	if err := metrics.Register(s.opts.Metrics, "namesrv", s.gauges...); err != nil {
		s.opts.Log.WithError(err).Warn("name server metrics are not available")
	}
	s.tasks.Repeat(s.kick, s.expire)
}

// Close stops the expiry loop and the relays, and unregisters the metrics.
func (s *Server) Close() error {
	err := errors.Join(tasks.Map(collect.ByKey(s.relays), openRelay.Close)...)
	s.tasks.Stop()
	if s.opts.Metrics != nil {
		for _, g := range s.gauges {
			s.opts.Metrics.Unregister(g)
		}
	}
	return err
}

func (s *Server) expire() (nextMs int64) {
	next, gone := s.table.Expire(s.opts.WireClock.NowMillis())
	s.report(gone, "broker registration expired")
	if changed := s.onBrokers.Load(); changed != nil {
		(*changed)()
	}
	return min(next, s.reviewDoubt(), s.releaseEarly(), s.notifyWaiting(), s.doubt.closeOverdueConns(s.opts.WireClock.NowMillis()))
}

// wake makes expire look at the brokers again.
func (s *Server) wake() { s.kick.Wake() }

func (s *Server) report(gone []remoting.BrokerIdentity, why string) {
	for _, id := range gone {
		s.opts.Log.WithFields(logrus.Fields{"broker": id.BrokerName, "brokerId": id.BrokerID,
			"addr": id.BrokerAddr, "cluster": id.ClusterName}).Warn(why)
		s.wake()
	}
}

// RegisterLocal registers the broker of this process, without a socket and without expiry.
func (s *Server) RegisterLocal(r Registration) {
	s.loopback.setLocal(r.BrokerIdentity)
	s.table.Register(r, s.opts.WireClock.NowMillis(), func(r *Registration) string { return r.BrokerAddr })
	s.wake()
}

// OnBrokersChanged sets a function that runs in the background when a broker may have come or gone. The local broker needs
// it because it does not register periodically.
func (s *Server) OnBrokersChanged(f func()) { s.onBrokers.Store(&f) }

// UnregisterLocal removes the broker of this process.
func (s *Server) UnregisterLocal(id remoting.BrokerIdentity) { s.table.Unregister(id, 0) }

// DeleteLocalTopic removes a topic that the broker of this process has deleted.
func (s *Server) DeleteLocalTopic(topic, cluster string) { s.table.DeleteTopic(topic, cluster) }

// ConnClosed removes the brokers that were registered over a connection.
func (s *Server) ConnClosed(conn remoting.Conn) {
	s.doubt.forget(conn)
	s.waiting.forget(conn)
	s.tracking.Delete(conn.ID())
	s.failed.closed(conn.ID())
	s.loops.closed(conn.ID(), s.opts.WireClock.NowMillis(), s.table.lacks)
	s.report(s.table.ConnClosed(conn.ID()), "a broker's connection was closed")
}

func encode(ex *remoting.Exchange, v any) error {
	body, err := fastjson.Marshal(v)
	ex.Reply.Body = body
	return err
}
