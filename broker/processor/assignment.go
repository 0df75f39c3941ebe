package processor

import (
	"slices"

	"github.com/wheelmq/wheelmq/broker/assignment"
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
)

// Assignment serves QUERY_ASSIGNMENT (400), by which a client asks for its share of a topic's
// queues, and SET_MESSAGE_REQUEST_MODE (401) and GET_ALL_MESSAGE_REQUEST_MODE (402), by which mqadmin
// setConsumeMode makes a group pop or pull.
type Assignment struct {
	BrokerName string
	Modes      *assignment.Modes
	Topics     topicReader
	Groups     groupFinder
	Clients    onlineGroups
	Pace       *pace.Service // may be nil
	// Route, if set, returns a topic's queues on all brokers. A client asks one broker for its whole
	// assignment.
	Route func(topicName string) remoting.TopicRouteData
	// Undivided reports serverLoadBalancerEnable=false, which gives every client all queues. It may be nil.
	Undivided func() bool
}

// Routes returns the request codes and their handlers.
func (a *Assignment) Routes() []remoting.Route {
	const test = "broker/processor/assignment_test.go"
	return []remoting.Route{
		{Code: remoting.QueryAssignment, Does: remoting.Reads, Class: remoting.Admin, Handler: withBody(a.query), Since: "5.0", Test: test},
		{Code: remoting.SetMessageRequestMode, Does: remoting.Administers, Class: remoting.Admin, Handler: a.set,
			Since: "5.0", Test: test},
		{Code: remoting.GetAllMessageRequestMode, Does: remoting.Reads, Class: remoting.Admin, Handler: a.all, Since: "5.0",
			Test: test},
	}
}

// query returns a client's queues. If the topic, group or strategy is unknown, the body has no list, and the client
// keeps its current queues.
func (a *Assignment) query(ex *remoting.Exchange, req *remoting.QueryAssignmentRequestBody) error {
	mode := a.Modes.Get(req.Topic, req.ConsumerGroup)
	var resp remoting.QueryAssignmentResponseBody
	if share, ok := a.share(req, &mode); ok {
		list := make([]remoting.MessageQueueAssignment, 0, len(share))
		for _, queue := range share {
			list = append(list, remoting.MessageQueueAssignment{MessageQueue: queue, Mode: mode.Mode})
		}
		resp.Assignments = &list
	}
	return encodeBody(ex, &resp)
}

func (a *Assignment) share(req *remoting.QueryAssignmentRequestBody, mode *remoting.MessageRequestMode) ([]remoting.MessageQueue, bool) {
	queues, ok := a.queues(req.Topic)
	if !ok {
		return nil, false
	}
	if req.MessageModel == client.Broadcasting || (a.Undivided != nil && a.Undivided()) {
		return queues, true
	}
	group := a.Clients.Group([]byte(req.ConsumerGroup))
	if req.MessageModel != client.Clustering || group == nil {
		return nil, false
	}
	sharing := a.Pace.Sharing(group.Name, group.ClientIDs())
	if slices.Contains(group.ClientIDs(), req.ClientID) && !slices.Contains(sharing, req.ClientID) {
		return nil, true // the member is paused
	}
	if mode.Mode == assignment.ModePop {
		return assignment.Pop(req.StrategyName, queues, sharing, req.ClientID, int(mode.PopShareQueueNum))
	}
	return assignment.Pull(req.StrategyName, queues, sharing, req.ClientID)
}

// queues returns a topic's readable queues on all brokers.
func (a *Assignment) queues(name string) (list []remoting.MessageQueue, ok bool) {
	if config := a.Topics.Get([]byte(name)); config != nil {
		ok = true
		list = readable(list, a.BrokerName, name, config.Perm, config.ReadQueueNums)
	}
	if a.Route == nil {
		return list, ok
	}
	asked := map[string]bool{a.BrokerName: true} // several name servers return the same broker
	for _, q := range a.Route(name).QueueDatas {
		if !asked[q.BrokerName] {
			asked[q.BrokerName], ok = true, true
			list = readable(list, q.BrokerName, name, q.Perm, q.ReadQueueNums)
		}
	}
	return list, ok
}

func readable(list []remoting.MessageQueue, brokerName, topicName string, perm, queues int32) []remoting.MessageQueue {
	if perm&topic.PermRead == 0 {
		return list
	}
	for id := range queues {
		list = append(list, remoting.MessageQueue{BrokerName: brokerName, QueueID: id, Topic: topicName})
	}
	return list
}

// set changes how a group consumes a topic. Both must exist.
func (a *Assignment) set(ex *remoting.Exchange) error {
	mode := remoting.MessageRequestMode{Mode: assignment.ModePull}
	if err := decodeBody(ex, &mode); err != nil {
		return err
	}
	switch {
	case topicname.IsRetry(mode.Topic):
		return &remoting.Error{Code: remoting.NoPermission, Remark: "retry topic is not allowed to set mode"}
	case a.Topics.Get([]byte(mode.Topic)) == nil:
		return remoting.Errorf(remoting.TopicNotExist, "topic[%s] not exist", mode.Topic)
	case a.Groups.Find([]byte(mode.ConsumerGroup)) == nil:
		return &remoting.Error{Code: remoting.SubscriptionGroupNotExist, Remark: "subscription group does not exist"}
	case mode.Mode != assignment.ModePop && mode.Mode != assignment.ModePull:
		return remoting.Errorf(remoting.SystemError, "mode %q is neither %s nor %s", mode.Mode, assignment.ModePull, assignment.ModePop)
	}
	return a.Modes.Set(mode)
}

func (a *Assignment) all(ex *remoting.Exchange) error {
	table := a.Modes.All()
	return encodeBody(ex, &table)
}
