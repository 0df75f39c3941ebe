package namesrv

import (
	"context"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/compat"
	"github.com/wheelmq/wheelmq/internal/base/handover"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/model/clientversion"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Route returns a topic's route with the addresses that the brokers registered.
func (s *Server) Route(topic string) remoting.TopicRouteData {
	route, _ := s.table.Route(topic, func(r *Registration) string { return r.BrokerAddr })
	return route
}

// Group returns the registered addresses of a broker name, by broker id.
func (s *Server) Group(brokerName string) map[int64]string {
	return s.table.Group(brokerName, func(r *Registration) string { return r.BrokerAddr }).BrokerAddrs
}

// lookUp serves a route lookup, and first creates the topic if the lookup calls for that.
func (s *Server) lookUp(ex *remoting.Exchange, req *remoting.GetRouteInfoRequest) error {
	createTopic := s.creatorFor(ex, req)
	if createTopic == nil || s.hasRoute(req.Topic) {
		return s.route(ex, req)
	}
	resume := ex.Detach() // the creation waits for the disk
	create := func(context.Context) {
		if err := createTopic(req.Topic); err != nil {
			s.opts.Log.WithError(err).WithField("topic", req.Topic).Error("cannot create a topic for a route lookup")
		}
		resume(rpc.Handler(s.route))
	}
	if !s.tasks.Go(create) {
		resume(rpc.Handler(s.route))
	}
	return nil
}

// creatorFor returns the function that creates the topic of a lookup if it is missing, or nil. Java consumers wait for a
// dead-letter topic, and RocketMQ's tools take a missing route to mean that the group has no dead letters.
func (s *Server) creatorFor(ex *remoting.Exchange, req *remoting.GetRouteInfoRequest) func(topic string) error {
	switch {
	case !fromApplication(req):
	case topicname.Is(req.Topic, topicname.User):
		return s.opts.CreateTopic
	case topicname.IsDeadLetter(req.Topic) && mayExitWithoutTopic(ex.Req.Language) &&
		(s.opts.MayConsume == nil || s.opts.MayConsume(ex, req.Topic)):
		return s.opts.CreateDeadLetters
	}
	return nil
}

// fromApplication is false for the lookups of WheelMQ's own commands, brokers and proxies.
func fromApplication(req *remoting.GetRouteInfoRequest) bool { return !req.Inspect && !req.Outages }

func (s *Server) route(ex *remoting.Exchange, req *remoting.GetRouteInfoRequest) error {
	tooNew := !req.Outages && s.table.awaitsFirstMaster() // a proxy judges the name server's age itself
	if !req.Outages && s.protects(ex.Conn) && s.holdEarly(ex) {
		return nil
	}
	advertise := s.advertiseOf(ex.Conn, req.Topic)
	find := s.table.Route
	if req.Outages {
		find = s.table.routeWithOutages
	}
	route, ok := find(req.Topic, advertise)
	found := route
	if !ok && (s.opts.MayConsume == nil || s.opts.MayConsume(ex, req.Topic)) {
		route, ok = s.futureRetryRoute(req.Topic, advertise)
		if !ok {
			route, ok = s.retryRouteOfWaiter(ex, req.Topic, advertise)
		}
	}
	if !ok && req.Topic == message.TopicAutoCreateKey && s.opts.Differences.Use(difference.AutoCreateTopicKey) {
		route, ok = s.table.Route(message.TopicAutoCreate, advertise)
	}
	if why := s.whyDoubtful(ex.Conn, &route, tooNew); why != "" {
		s.turnAway(ex, req.Topic, why)
		return nil
	}
	if fromApplication(req) {
		s.noteLookup(ex, req.Topic, ok)
		s.noteTracking(ex.Conn, req.Topic)
		if ex.Conn != nil && !hasWritableQueue(&route) {
			s.unrouted.note(ex.Conn.ID(), req.Topic, s.opts.WireClock.NowMillis())
		}
		if ex.Conn != nil && !ok {
			s.failed.note(ex.Conn.ID(), ex.Req.Language, req.Topic, s.opts.WireClock.NowMillis())
		}
		if ex.Conn != nil && !ok && mayExitWithoutTopic(ex.Req.Language) {
			s.loops.note(ex.Conn.ID(), req.Topic, s.opts.WireClock.NowMillis())
		}
	}
	if !ok && req.Outages { // a proxy must know whether this name server is too new to have the topic
		return encode(ex, &found)
	}
	if !ok {
		return remoting.Errorf(remoting.TopicNotExist,
			"No topic route info in name server for the topic: %s\n"+
				"See https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details.", req.Topic)
	}
	if s.config.on("orderMessageEnable") {
		route.OrderTopicConf, _ = s.kv.value(orderNamespace, req.Topic)
	}
	if req.ZoneMode && strings.TrimSpace(req.ZoneName) != "" {
		filterZone(&route, req.ZoneName)
	}
	s.routeThroughRelays(&route, ex.Conn)
	if req.Inspect {
		s.nameSharedBroker(ex)
	}
	if ex.Conn != nil && fromApplication(req) {
		s.loopback.note(ex.Conn, req.Topic, &route, s.opts.WireClock.NowMillis())
	}
	if req.Outages || (route.Mappings != nil && ex.Req.Version >= clientversion.StandardJSON) {
		return encode(ex, &route) // appendRoute omits both, and older clients do not know static topics
	}
	quoted := req.AcceptStandardJSONOnly || ex.Req.Version >= clientversion.StandardJSON
	ex.Reply.Body = appendRoute(nil, &route, quoted)
	return nil
}

// filterZone removes the brokers of other zones. A broker without a master stays, so that its slaves can be drained.
func filterZone(route *remoting.TopicRouteData, zone string) {
	removed := make(map[string]bool)
	route.BrokerDatas = slices.DeleteFunc(route.BrokerDatas, func(b remoting.BrokerData) bool {
		removed[b.BrokerName] = b.BrokerAddrs[0] != "" && !strings.EqualFold(b.ZoneName, zone)
		return removed[b.BrokerName]
	})
	route.QueueDatas = slices.DeleteFunc(route.QueueDatas, func(q remoting.QueueData) bool { return removed[q.BrokerName] })
}

// futureRetryRoute returns the route that a retry topic will have on the broker of this process. A consumer asks for it
// just before the heartbeat that creates the topic, and would not ask again for 30 s.
//
// With several broker groups the route must name them all. Admin clients ask only its brokers for a group's progress, and
// connectors fail if that leaves out queues of their topic.
func (s *Server) futureRetryRoute(topic string, advertise Advertise) (route remoting.TopicRouteData, ok bool) {
	group, isRetry := topicname.CutRetry(topic)
	if s.retry == nil || !isRetry || group == "" || !s.opts.Differences.On(difference.RetryRouteAtFirstQuery) {
		return route, false
	}
	queues, ok := s.retry(topic)
	if !ok {
		return route, false
	}
	if s.table.groupCount() > 1 {
		// A consumer sends heartbeats to every broker of a route, and would create its group in another cluster.
		if route, ok = s.retryRouteToAll(advertise); ok && inOneCluster(route.BrokerDatas) {
			return route, true
		}
		if !compat.Keeps(compat.V040) {
			return remoting.TopicRouteData{}, false
		}
	}
	return s.table.routeTo(queues, advertise)
}

func inOneCluster(groups []remoting.BrokerData) bool {
	return !slices.ContainsFunc(groups, func(g remoting.BrokerData) bool { return g.Cluster != groups[0].Cluster })
}

// retryRouteToAll returns a retry topic's future route, if every broker group shows by its TBW102 that it creates things on demand.
func (s *Server) retryRouteToAll(advertise Advertise) (route remoting.TopicRouteData, ok bool) {
	route, ok = s.table.Route(message.TopicAutoCreate, advertise)
	if len(route.BrokerDatas) < s.table.groupCount() {
		return remoting.TopicRouteData{}, false
	}
	for i := range route.QueueDatas {
		q := &route.QueueDatas[i]
		q.ReadQueueNums, q.WriteQueueNums = 1, 1 // a group's default
		q.Perm &= permReadWrite
	}
	return route, ok
}

func (s *Server) cluster(ex *remoting.Exchange, req *remoting.ClusterInfoRequest) error {
	advertise := s.unlessTracking(ex.Conn, s.advertiseOf(ex.Conn, ""))
	if !req.Absent && s.opts.TracksMessage != nil && s.opts.TracksMessage(ex.Conn) { // only WheelMQ's own clients set Absent
		advertise = func(r *Registration) string { return r.BrokerAddr }
	}
	info := s.table.Cluster(advertise)
	s.nameSharedBroker(ex)
	if req.Absent {
		info = s.table.withAbsent(info)
	} else if _, wanted := ex.Req.Ext.Get(handover.RemoteMasterField); wanted {
		s.table.addRemoteMasters(info)
	}
	return encode(ex, info)
}

func (s *Server) topics(ex *remoting.Exchange) error {
	if !s.config.on("enableAllTopicList") {
		return remoting.Errorf(remoting.SystemError, "disable")
	}
	return encode(ex, remoting.TopicList{TopicList: s.table.Topics("")})
}

func (s *Server) topicsByCluster(ex *remoting.Exchange, req *remoting.GetTopicsByClusterRequest) error {
	list := remoting.TopicList{TopicList: []string{}}
	if req.Cluster != "" {
		list.TopicList = s.table.Topics(req.Cluster)
	}
	return encode(ex, list)
}

func (s *Server) systemTopics(ex *remoting.Exchange) error {
	return encode(ex, s.table.SystemNames(s.advertiseOf(ex.Conn, "")))
}

func (s *Server) deleteTopic(ex *remoting.Exchange, req *remoting.DeleteTopicInNamesrvRequest) error {
	if brokerName, _ := ex.Req.Ext.Get(handover.OnlyBrokerField); len(brokerName) > 0 {
		s.table.deleteShare(req.Topic, string(brokerName))
		return nil
	}
	s.table.DeleteTopic(req.Topic, req.ClusterName)
	return nil
}

func (s *Server) setWritable(writable bool, field string) remoting.Handler {
	return rpc.Handler(func(ex *remoting.Exchange, req *remoting.WritePermRequest) error {
		ex.Reply.Ext.Int(field, int64(s.table.SetWritable(req.BrokerName, writable)))
		return nil
	})
}
