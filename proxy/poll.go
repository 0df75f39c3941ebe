package proxy

import (
	"context"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/proxy/session"
)

const (
	maxBatchSize = 32
	// deadlineMargin is left of a client's deadline for the response to reach it.
	deadlineMargin = 500 * time.Millisecond
	// defaultRequestTimeout is that of the official clients.
	defaultRequestTimeout = 3 * time.Second
)

var errNoNewMessage = convert.Errorf(v2.Code_MESSAGE_NOT_FOUND, "no new message")

// longPoll serves a receive or a pull and returns its status. The context of serve also ends when the
// server drains.
func (s *service) longPoll(
	call context.Context, request proto.Message, serve func(context.Context, *session.Session) error,
) *v2.Status {
	status := convert.Status(s.guard(call, request, func(client *session.Session) error {
		defer s.closeStream()
		if err := s.openStream(); err != nil {
			return err
		}
		if s.draining.Err() != nil {
			// An answer at once would make the client spin until the port closes.
			tasks.Pause(s.closing, deadlineMargin)
			return errNoNewMessage
		}
		if err := s.checkUnread(client.Unread.Load()); err != nil {
			return err
		}
		defer client.Enter(call)()
		ctx, cancel := context.WithCancel(call)
		defer cancel()
		defer context.AfterFunc(s.draining, cancel)()
		err := serve(ctx, client)
		if err != nil && (call.Err() != nil || s.draining.Err() != nil || client.Ended()) {
			return errNoNewMessage
		}
		return err
	}))
	s.count(call, status)
	return status
}

func (s *service) checkUnread(unread int64) error {
	if limit := s.Config().GRPCMaxUnreadBytes; unread >= limit {
		return convert.Errorf(v2.Code_TOO_MANY_REQUESTS, "the client has not read grpcMaxUnreadBytes=%d bytes", limit)
	}
	return nil
}

// write runs send, which writes the records of r, unless the client has left too much unread.
func (s *service) write(client *session.Session, r *backend.Request, send func() error) error {
	var size int64
	for _, records := range r.Records {
		size += int64(len(records))
	}
	defer client.Unread.Add(-size)
	if err := s.checkUnread(client.Unread.Add(size) - size); err != nil {
		return err
	}
	return send()
}

// pollingTime returns how long a receive may wait. The result ends before the client's deadline.
func (s *service) pollingTime(ctx context.Context, client *session.Session, asked *durationpb.Duration) (time.Duration, error) {
	shortest, wait := millis(s.Config().GRPCMinLongPollingMillis), asked.AsDuration()
	if deadline, ok := ctx.Deadline(); ok {
		remaining := time.Until(deadline)
		if remaining < shortest {
			code := v2.Code_ILLEGAL_POLLING_TIME
			if header(ctx, "x-mq-client-version") < "5.0.3" { // these do not know the code
				code = v2.Code_BAD_REQUEST
			}
			return 0, convert.Errorf(code, "The deadline time remaining is not enough for polling, please check network condition")
		}
		if asked == nil {
			wait = remaining - requestTimeout(client)/2
		}
	}
	return s.limitPoll(ctx, max(wait, shortest)), nil
}

// limitPoll shortens a wait to the configured maximum and to the client's deadline. The result is positive.
func (s *service) limitPoll(ctx context.Context, wait time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)-deadlineMargin)
	}
	return max(min(wait, millis(s.Config().GRPCMaxLongPollingMillis)), 1)
}

func requestTimeout(client *session.Session) time.Duration {
	if timeout := client.Profile().Settings.GetRequestTimeout(); timeout != nil {
		return timeout.AsDuration()
	}
	return defaultRequestTimeout
}
