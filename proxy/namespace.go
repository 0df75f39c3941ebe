package proxy

import (
	"context"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/wheelmq/wheelmq/internal/base/notice"
)

const namespaceHeader = "x-mq-namespace"

// noticeNamespace reports a client with a namespace, which the proxy ignores as RocketMQ's does.
func (s *service) noticeNamespace(ctx context.Context, request proto.Message) {
	if !s.Notices.Wants(notice.Namespace) {
		return
	}
	var namespace string
	switch r := request.(type) {
	case *v2.SendMessageRequest:
		if len(r.Messages) > 0 {
			namespace = r.Messages[0].GetTopic().GetResourceNamespace()
		}
	case *v2.ReceiveMessageRequest:
		namespace = r.GetGroup().GetResourceNamespace()
	case *v2.QueryRouteRequest:
		namespace = r.GetTopic().GetResourceNamespace()
	case *v2.HeartbeatRequest, *v2.TelemetryCommand:
		namespace = header(ctx, namespaceHeader)
	}
	if namespace != "" {
		s.Notices.Post(notice.Namespace, namespace)
	}
}
