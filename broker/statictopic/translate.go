package statictopic

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
)

type segment = remoting.QueueSegment

// queue is a logical queue.
type queue struct {
	topic    string
	id       int32
	segments []segment
}

func (q queue) leader() segment { return q.segments[len(q.segments)-1] }

// readable returns the segments that have a logical offset. During a remapping, the last one only accepts sends.
func (q queue) readable() []segment {
	if n := len(q.segments); n > 1 && q.leader().LogicOffset < 0 {
		return q.segments[:n-1]
	}
	return q.segments
}

// find returns the index of the segment that holds a logical offset, or of the nearest one.
func (q queue) find(offset int64) int {
	i := len(q.readable()) - 1
	for i > 0 && offset < q.segments[i].LogicOffset {
		i--
	}
	return i
}

// A translator serves a request for a logical queue. next is the handler for physical queues.
type translator func(ex *remoting.Exchange, q queue, next remoting.Handler) error

// Wrap returns a copy of routes that serves logical queues.
func (s *Service) Wrap(routes []remoting.Route) []remoting.Route {
	translators := map[int32]translator{
		remoting.SendMessage: send, remoting.SendMessageV2: send, remoting.SendBatchMessage: send,
		remoting.PullMessage: s.pull, remoting.LitePullMessage: s.pull,
		remoting.QueryConsumerOffset: s.committed, remoting.UpdateConsumerOffset: s.commit,
		remoting.GetMinOffset: s.edge, remoting.GetMaxOffset: s.edge, remoting.GetEarliestMsgStoretime: s.edge,
		remoting.SearchOffsetByTimestamp: s.search,
	}
	routes = slices.Clone(routes)
	for i, route := range routes {
		if translate := translators[route.Code]; translate != nil {
			routes[i].Handler = s.wrap(translate, route.Handler)
		}
	}
	return routes
}

func (s *Service) wrap(translate translator, next remoting.Handler) remoting.Handler {
	return func(ex *remoting.Exchange) error {
		mappings := s.opts.Topics.Mappings()
		if len(mappings) == 0 {
			return next(ex)
		}
		target, isSend, err := targetOf(&ex.Req)
		m := mappings[string(target.Topic)]
		if logical, _ := ex.Req.Ext.Get("lo"); err != nil || m == nil || string(logical) == "false" {
			return next(ex) // which reports err
		}
		id := target.QueueID
		if isSend && id < 0 {
			for id = range m.Info().CurrIDMap {
				break // any queue that this broker leads
			}
		}
		if !m.Leads(id) {
			return remoting.Errorf(remoting.NotLeaderForQueue, "broker %s is not the leader of %s-%d", m.BrokerName, m.Topic, id)
		}
		return translate(ex, queue{m.Topic, id, m.HostedQueues[id]}, next)
	}
}

func targetOf(req *remoting.Command) (target remoting.QueueRequest, isSend bool, err error) {
	switch req.Code {
	case remoting.SendMessage, remoting.SendMessageV2, remoting.SendBatchMessage:
		var h remoting.SendMessageRequest
		err = h.Decode(&req.Ext)
		return remoting.QueueRequest{Topic: h.Topic, QueueID: h.QueueID}, true, err
	}
	err = remoting.DecodeHeader(&req.Ext, &target)
	return target, false, err
}

// onReply edits the reply, deferred or not, before the fault rules see it.
func onReply(ex *remoting.Exchange, edit func(*remoting.Reply)) {
	rules := ex.Plan().Decide
	ex.Plan().Decide = func(reply *remoting.Reply) {
		edit(reply)
		if rules != nil {
			rules(reply)
		}
	}
}

// toLogical converts the offset in a field of the reply and reports whether the field exists.
func toLogical(reply *remoting.Reply, field string, in segment) (int64, bool) {
	physical, err := strconv.ParseInt(string(reply.Ext.Value(field)), 10, 64)
	if err != nil {
		return 0, false
	}
	reply.Ext.ReplaceInt(field, in.Logical(physical))
	return in.Logical(physical), true
}

func send(ex *remoting.Exchange, q queue, next remoting.Handler) error {
	ex.Req.Ext.ReplaceInt("queueId", int64(q.leader().QueueID))
	ex.Req.Ext.ReplaceInt("e", int64(q.leader().QueueID))
	onReply(ex, func(reply *remoting.Reply) {
		reply.Ext.ReplaceInt("queueId", int64(q.id))
		toLogical(reply, "queueOffset", q.leader())
	})
	return next(ex)
}

func (s *Service) pull(ex *remoting.Exchange, q queue, next remoting.Handler) error {
	var req remoting.PullMessageRequest
	if err := req.Decode(&ex.Req.Ext); err != nil {
		return err
	}
	i := q.find(req.QueueOffset)
	from := q.segments[i]
	if from != q.leader() {
		req.SysFlag &^= remoting.PullFlagSuspend
	}
	if q.find(req.CommitOffset) != i || req.CommitOffset < from.LogicOffset {
		req.SysFlag &^= remoting.PullFlagCommitOffset // the client's periodic commit reaches the right segment
	}
	ex.Req.Ext.ReplaceInt("sysFlag", int64(req.SysFlag))
	ex.Req.Ext.ReplaceInt("queueOffset", from.Physical(req.QueueOffset))
	ex.Req.Ext.ReplaceInt("commitOffset", from.Physical(req.CommitOffset))
	offset := req.QueueOffset
	onReply(ex, func(reply *remoting.Reply) { q.translatePulled(reply, offset) })
	return s.dispatch(ex, q, from, next)
}

// translatePulled converts the result of a pull, and moves the client over the gaps between segments.
func (q queue) translatePulled(reply *remoting.Reply, offset int64) {
	i, readable := q.find(offset), q.readable()
	from := readable[i]
	if _, ok := toLogical(reply, "nextBeginOffset", from); !ok {
		return
	}
	first, _ := toLogical(reply, "minOffset", from)
	end, _ := toLogical(reply, "maxOffset", from)
	reply.Ext.ReplaceInt("maxOffset", max(end, q.leader().LogicOffset))
	reply.Ext.Int("offsetDelta", from.LogicOffset-from.StartOffset) // clients add it to each message's offset
	switch {
	case reply.Code == remoting.Success || reply.Remark == "OFFSET_RESET":
	case offset >= end && i+1 < len(readable):
		reply.Code = remoting.PullRetryImmediately
		reply.Ext.ReplaceInt("nextBeginOffset", readable[i+1].LogicOffset)
	case offset < first && i > 0:
		reply.Code = remoting.PullRetryImmediately
	}
}

func (s *Service) commit(ex *remoting.Exchange, q queue, next remoting.Handler) error {
	var req remoting.UpdateConsumerOffsetRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	to := q.segments[q.find(req.CommitOffset)]
	ex.Req.Ext.ReplaceInt("commitOffset", max(to.StartOffset, to.Physical(req.CommitOffset)))
	return s.dispatch(ex, q, to, next)
}

// edge serves a request from the oldest segment, or GET_MAX_OFFSET from the newest.
func (s *Service) edge(ex *remoting.Exchange, q queue, next remoting.Handler) error {
	from := q.segments[0]
	if ex.Req.Code == remoting.GetMaxOffset {
		from = q.segments[q.find(math.MaxInt64)]
	}
	onReply(ex, func(reply *remoting.Reply) { toLogical(reply, "offset", from) })
	return s.dispatch(ex, q, from, next)
}

// committed returns a group's offset in the newest segment that has one.
func (s *Service) committed(ex *remoting.Exchange, q queue, next remoting.Handler) error {
	if len(q.segments) == 1 {
		return s.edge(ex, q, next)
	}
	fields := forwardedFields(ex)
	fields.Bool("setZeroIfNotFound", false)
	return s.async(ex, func(reply *remoting.Reply) error {
		for _, from := range slices.Backward(q.readable()) {
			offset, err := s.offset(q, from, remoting.QueryConsumerOffset, fields)
			if rpc.Code(err) == remoting.QueryNotFound {
				continue
			}
			if err == nil {
				reply.Ext.Int("offset", offset)
			}
			return err
		}
		return remoting.Errorf(remoting.QueryNotFound, "Not found, maybe this group consumer boot first")
	})
}

// search finds an offset by time, in the oldest segment that has a message at or after that time.
func (s *Service) search(ex *remoting.Exchange, q queue, next remoting.Handler) error {
	if len(q.segments) == 1 {
		return s.edge(ex, q, next)
	}
	fields := forwardedFields(ex)
	s.opts.Differences.Use(difference.StaticTopicSearch)
	var lower remoting.ExtWriter
	timestamp, _ := ex.Req.Ext.Get("timestamp")
	lower.Bytes("timestamp", timestamp)
	return s.async(ex, func(reply *remoting.Reply) error {
		segments := q.readable()
		for ; len(segments) > 1; segments = segments[1:] {
			found, searchErr := s.offset(q, segments[0], remoting.SearchOffsetByTimestamp, &lower)
			end, maxErr := s.bound(q, segments[0], remoting.GetMaxOffset)
			if err := cmp.Or(searchErr, maxErr); err != nil {
				return err
			}
			if found < end {
				break
			}
		}
		offset, err := s.offset(q, segments[0], remoting.SearchOffsetByTimestamp, fields)
		if err == nil {
			reply.Ext.Int("offset", offset)
		}
		return err
	})
}
