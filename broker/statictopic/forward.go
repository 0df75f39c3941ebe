package statictopic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

const (
	forwardTimeout = 3 * time.Second // RocketMQ's default
	maxForwards    = 4096
)

// async runs f off the event loop and sends its reply.
func (s *Service) async(ex *remoting.Exchange, f func(*remoting.Reply) error) error {
	select {
	case s.slots <- struct{}{}:
	default:
		return remoting.Errorf(remoting.SystemBusy, "too many requests are being forwarded to other brokers")
	}
	err := s.tasks.Answer(ex, "", func(_ context.Context, reply *remoting.Reply) error {
		defer func() { <-s.slots }()
		return f(reply)
	})
	if err != nil {
		<-s.slots
	}
	return err
}

// dispatch serves a request from one segment: with the handler next if it is local, else on its broker.
func (s *Service) dispatch(ex *remoting.Exchange, q queue, from segment, next remoting.Handler) error {
	if from.BrokerName == s.opts.BrokerName {
		ex.Req.Ext.ReplaceInt("queueId", int64(from.QueueID))
		return next(ex)
	}
	code, fields := ex.Req.Code, forwardedFields(ex)
	return s.async(ex, func(reply *remoting.Reply) error {
		response, err := s.call(q, from, code, fields)
		if err == nil {
			reply.CopyFrom(response)
		}
		return err
	})
}

// forwardedFields copies a request's header without the client's credentials and the fields that call sets.
func forwardedFields(ex *remoting.Exchange) *remoting.ExtWriter {
	var w remoting.ExtWriter
	w.Copy(&ex.Req.Ext, "topic", "queueId", "bname", "lo", "setZeroIfNotFound")
	return &w
}

// call sends a request about a segment's physical queue to its broker.
func (s *Service) call(q queue, to segment, code int32, fields *remoting.ExtWriter) (*remoting.Command, error) {
	var ext remoting.ExtWriter
	ext.Fields(fields)
	ext.String("topic", q.topic)
	ext.Int("queueId", int64(to.QueueID))
	ext.Bool("lo", false)
	ctx, cancel := context.WithTimeout(s.tasks.Context(), forwardTimeout)
	defer cancel()
	if to.BrokerName == s.opts.BrokerName {
		return s.opts.Local(ctx, code, &ext, nil)
	}
	conn, err := s.pool.Get(ctx, to.BrokerName, func(ctx context.Context, broker string) (*client.Conn, error) {
		return s.dial(ctx, q.topic, broker)
	})
	if err != nil {
		return nil, fmt.Errorf("connect to broker %s: %w", to.BrokerName, err)
	}
	response, err := conn.Exchange(ctx, code, &ext, nil)
	if err != nil {
		return nil, fmt.Errorf("forward to broker %s: %w", to.BrokerName, err)
	}
	return response, nil
}

// offset is like call for requests that return an offset. It returns the logical offset.
func (s *Service) offset(q queue, of segment, code int32, fields *remoting.ExtWriter) (int64, error) {
	response, err := s.call(q, of, code, fields)
	if err != nil {
		return 0, err
	}
	if response.Code != remoting.Success {
		return 0, &remoting.Error{Code: response.Code, Remark: response.Remark}
	}
	var header remoting.OffsetResponse
	err = remoting.DecodeHeader(&response.Ext, &header)
	return of.Logical(header.Offset), err
}

// bound returns a segment's minimum or maximum logical offset.
func (s *Service) bound(q queue, of segment, code int32) (int64, error) {
	return s.offset(q, of, code, new(remoting.ExtWriter))
}

func (s *Service) dial(ctx context.Context, topicName, broker string) (*client.Conn, error) {
	if s.opts.Route != nil {
		for _, b := range s.opts.Route(topicName).BrokerDatas {
			if master := b.BrokerAddrs[0]; b.BrokerName == broker && master != "" {
				return s.opts.Dialer.Dial(ctx, master)
			}
		}
	}
	return nil, errors.New("the topic's route has no master of that name")
}
