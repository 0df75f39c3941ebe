package proxy

import (
	"context"
	"errors"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/proxy/session"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// registerTimeout keeps one silent broker from failing the call that registers a client.
const registerTimeout = 1500 * time.Millisecond

var errNoSettings = convert.Errorf(v2.Code_UNRECOGNIZED_CLIENT_TYPE, "cannot find client settings for this client")

// checkClient checks the type of a client and, for a consumer, the group that its call names.
func checkClient(p *session.Profile, group *v2.Resource) error {
	switch {
	case p.Type == v2.ClientType_PRODUCER:
		return nil
	case p.Type > v2.ClientType_PRODUCER && p.Type <= v2.ClientType_LITE_SIMPLE_CONSUMER:
		return convert.CheckGroup(group.GetName())
	case p.Settings == nil:
		return errNoSettings
	}
	return convert.Errorf(v2.Code_UNRECOGNIZED_CLIENT_TYPE, "%s", p.Type)
}

func (s *service) Heartbeat(ctx context.Context, req *v2.HeartbeatRequest) (*v2.HeartbeatResponse, error) {
	return unary(ctx, s, req, s.heartbeat)
}

func (s *service) heartbeat(
	ctx context.Context, client *session.Session, req *v2.HeartbeatRequest,
) (*v2.HeartbeatResponse, error) {
	p := client.Profile()
	// After a restart some clients send their settings again only minutes later.
	unknown := p.Settings == nil && p.Type == v2.ClientType_CLIENT_TYPE_UNSPECIFIED
	if unknown {
		p.Type = req.ClientType
		if p.Type != v2.ClientType_PRODUCER {
			p.Group = req.GetGroup().GetName()
		}
	}
	if err := checkClient(&p, req.Group); err != nil {
		return nil, err
	}
	if unknown {
		s.Differences.Use(difference.GRPCWithoutSettings)
		client.Learn(p.Type, p.Group, "", convert.Filter{})
	}
	s.register(ctx, client)
	return &v2.HeartbeatResponse{Status: convert.OK}, nil
}

func (s *service) NotifyClientTermination(
	ctx context.Context, req *v2.NotifyClientTerminationRequest,
) (*v2.NotifyClientTerminationResponse, error) {
	return unary(ctx, s, req, s.notifyClientTermination)
}

func (s *service) notifyClientTermination(
	_ context.Context, client *session.Session, req *v2.NotifyClientTerminationRequest,
) (*v2.NotifyClientTerminationResponse, error) {
	defer client.Terminate()
	return &v2.NotifyClientTerminationResponse{Status: convert.OK}, checkClient(new(client.Profile()), req.Group)
}

// register enters a client into the tables of its brokers, for tools and for transaction checks. Sending
// and receiving do not depend on it, and the next heartbeat tries again.
func (s *service) register(ctx context.Context, client *session.Session) {
	p := client.Profile()
	// A producer without a stream would use up the checks that others could answer, and a consumer without
	// subscriptions would wipe out those of its group.
	if len(p.Topics) == 0 || (p.Group == "" && !client.Reachable()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	if err := s.sendHeartbeats(ctx, client, &p); err != nil && s.draining.Err() == nil && !client.Ended() {
		s.Log.WithError(err).WithField("client", client.ClientID).Warn("cannot register a gRPC client with its brokers")
	}
}

func (s *service) sendHeartbeats(ctx context.Context, client *session.Session, p *session.Profile) error {
	brokers, err := s.brokersOf(ctx, p)
	if err != nil {
		return err
	}
	errs := tasks.Map(brokers, func(broker backend.Broker) (err error) {
		r := backend.NewRequest(client.Client, remoting.HeartBeat, nil)
		defer r.Free()
		r.Header.Bool(remoting.FieldProxied, true)
		if namespace := header(ctx, namespaceHeader); namespace != "" {
			r.Header.String(remoting.FieldNamespace, namespace) // doctor asks the brokers
		}
		if r.Body, err = fastjson.Marshal(p.Heartbeat(client.ClientID)); err != nil {
			return err
		}
		return r.Do(ctx, broker)
	})
	return errors.Join(errs...)
}
