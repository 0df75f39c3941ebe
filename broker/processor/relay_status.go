package processor

import (
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// statusWithin is RocketMQ's timeout for a client's status.
const statusWithin = 5 * time.Second

// consumerStatus is a client's answer to GET_CONSUMER_STATUS_FROM_CLIENT (221): queues, as objects,
// to offsets.
type consumerStatus struct {
	MessageQueueTable map[string]int64 `json:"messageQueueTable"`
}

// status asks one or all members of a group for their offsets in a topic, concurrently. It omits members that do not
// respond.
func (r *Relay) status(ex *remoting.Exchange, req *remoting.InvokeBrokerToGetConsumerStatusRequest) error {
	online := r.Clients.Group([]byte(req.Group))
	if online == nil {
		return remoting.Errorf(remoting.SystemError, "No Any Consumer online in the consumer group: [%s]", req.Group)
	}
	for _, m := range online.Members {
		if m.Version < resetPushSince {
			return remoting.Errorf(remoting.SystemError, "the client does not support this feature. version=%d", m.Version)
		}
	}
	var asked []client.Member
	for _, m := range online.Members {
		if req.ClientAddr == "" || req.ClientAddr == m.ClientID {
			asked = append(asked, m)
		}
	}
	survey := &statusCollector{pending: ex.Defer(), open: len(asked) + 1, answers: make(map[string][]fastjson.Entry), log: r.Log}
	for _, m := range asked {
		q := client.Question{Code: remoting.GetConsumerStatusFromClient, Within: statusWithin}
		head := remoting.GetConsumerStatusFromClientRequest{Topic: req.Topic, Group: req.Group}
		remoting.EncodeHeader(&q.Ext, &head)
		err := r.Clients.Ask(m.Conn, &q, func(cmd *remoting.Command, err error) { survey.onResponse(m.ClientID, cmd, err) })
		if err != nil {
			survey.onResponse(m.ClientID, nil, err)
		}
	}
	survey.done()
	return nil
}

// statusCollector merges the responses of several clients into one reply.
type statusCollector struct {
	pending *remoting.Pending
	log     logrus.FieldLogger

	mu      sync.Mutex // guards open and answers
	open    int        // outstanding responses, plus one while requests are being sent
	answers map[string][]fastjson.Entry
}

// onResponse records a client's response.
func (s *statusCollector) onResponse(clientID string, cmd *remoting.Command, err error) {
	defer s.done()
	if err == nil && cmd.Code != remoting.Success {
		err = &remoting.Error{Code: cmd.Code, Remark: cmd.Remark}
	}
	var status consumerStatus
	if err == nil {
		err = fastjson.Unmarshal(cmd.Body, &status)
	}
	if err != nil {
		s.log.WithError(err).WithField("clientId", clientID).Warn("cannot get the consumer status of a client")
		return
	}
	var rows queueTable
	for key, at := range status.MessageQueueTable {
		var mq remoting.MessageQueue
		if err := fastjson.Unmarshal([]byte(key), &mq); err != nil {
			s.log.WithError(err).WithField("clientId", clientID).Warn("cannot decode a queue in a consumer status")
			continue
		}
		if err := rows.add(mq, at); err != nil {
			s.log.WithError(err).WithField("clientId", clientID).Warn("cannot encode a queue in a consumer status")
		}
	}
	s.mu.Lock()
	s.answers[clientID] = rows
	s.mu.Unlock()
}

// done sends the reply after the last response.
func (s *statusCollector) done() {
	s.mu.Lock()
	s.open--
	last := s.open == 0
	s.mu.Unlock()
	if !last {
		return
	}
	body := []byte(`{"consumerTable":{`)
	first := true
	for clientID, rows := range s.answers {
		if !first {
			body = append(body, ',')
		}
		first = false
		body = append(remoting.AppendJSONString(body, clientID), ':')
		body = fastjson.AppendObjectKeyed(body, rows)
	}
	s.pending.Reply.Body = append(body, `},"messageQueueTable":{}}`...)
	s.pending.Send()
}
