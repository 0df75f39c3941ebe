package remoting_test

import (
	"errors"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func headerOf[T any]() remoting.Header { return any(new(T)).(remoting.Header) }

// requestHeaders make the header struct of a request code.
var requestHeaders = map[int32]func() remoting.Header{
	remoting.SendMessage:                     headerOf[remoting.SendMessageRequest],
	remoting.SendMessageV2:                   headerOf[remoting.SendMessageRequest],
	remoting.SendBatchMessage:                headerOf[remoting.SendMessageRequest],
	remoting.SendReplyMessage:                headerOf[remoting.SendMessageRequest],
	remoting.SendReplyMessageV2:              headerOf[remoting.SendMessageRequest],
	remoting.PullMessage:                     headerOf[remoting.PullMessageRequest],
	remoting.GetParentTopicInfo:              headerOf[remoting.ParentTopicInfoRequest],
	remoting.GetLiteTopicInfo:                headerOf[remoting.LiteTopicInfoRequest],
	remoting.GetLiteGroupInfo:                headerOf[remoting.LiteGroupInfoRequest],
	remoting.TriggerLiteDispatch:             headerOf[remoting.TriggerLiteDispatchRequest],
	remoting.LitePullMessage:                 headerOf[remoting.PullMessageRequest],
	remoting.QueryMessage:                    headerOf[remoting.QueryMessageRequest],
	remoting.QueryConsumerOffset:             headerOf[remoting.QueryConsumerOffsetRequest],
	remoting.UpdateConsumerOffset:            headerOf[remoting.UpdateConsumerOffsetRequest],
	remoting.UpdateAndCreateStaticTopic:      headerOf[remoting.CreateTopicRequest],
	remoting.UpdateAndCreateTopic:            headerOf[remoting.CreateTopicRequest],
	remoting.SearchOffsetByTimestamp:         headerOf[remoting.SearchOffsetRequest],
	remoting.GetMaxOffset:                    headerOf[remoting.GetMaxOffsetRequest],
	remoting.GetMinOffset:                    headerOf[remoting.GetMinOffsetRequest],
	remoting.GetEarliestMsgStoretime:         headerOf[remoting.GetEarliestMsgStoretimeRequest],
	remoting.ViewMessageByID:                 headerOf[remoting.ViewMessageRequest],
	remoting.UnregisterClient:                headerOf[remoting.UnregisterClientRequest],
	remoting.ConsumerSendMsgBack:             headerOf[remoting.ConsumerSendMsgBackRequest],
	remoting.EndTransaction:                  headerOf[remoting.EndTransactionRequest],
	remoting.GetConsumerListByGroup:          headerOf[remoting.GetConsumerListByGroupRequest],
	remoting.CheckTransactionState:           headerOf[remoting.CheckTransactionStateRequest],
	remoting.NotifyConsumerIDsChanged:        headerOf[remoting.NotifyConsumerIdsChangedRequest],
	remoting.PutKVConfig:                     headerOf[remoting.KVConfigRequest],
	remoting.GetKVConfig:                     headerOf[remoting.KVConfigRequest],
	remoting.DeleteKVConfig:                  headerOf[remoting.KVConfigRequest],
	remoting.RegisterBroker:                  headerOf[remoting.RegisterBrokerRequest],
	remoting.UnregisterBroker:                headerOf[remoting.UnregisterBrokerRequest],
	remoting.GetRouteInfoByTopic:             headerOf[remoting.GetRouteInfoRequest],
	remoting.GetTopicStatsInfo:               headerOf[remoting.GetTopicStatsRequest],
	remoting.GetConsumerConnectionList:       headerOf[remoting.GetConsumerConnectionListRequest],
	remoting.GetProducerConnectionList:       headerOf[remoting.GetProducerConnectionListRequest],
	remoting.WipeWritePermOfBroker:           headerOf[remoting.WritePermRequest],
	remoting.AddWritePermOfBroker:            headerOf[remoting.WritePermRequest],
	remoting.DeleteSubscriptionGroup:         headerOf[remoting.DeleteSubscriptionGroupRequest],
	remoting.GetConsumeStats:                 headerOf[remoting.GetConsumeStatsRequest],
	remoting.DeleteTopicInBroker:             headerOf[remoting.DeleteTopicRequest],
	remoting.DeleteTopicInNamesrv:            headerOf[remoting.DeleteTopicInNamesrvRequest],
	remoting.GetKVListByNamespace:            headerOf[remoting.GetKVListByNamespaceRequest],
	remoting.InvokeBrokerToResetOffset:       headerOf[remoting.InvokeBrokerToResetOffsetRequest],
	remoting.InvokeBrokerToGetConsumerStatus: headerOf[remoting.InvokeBrokerToGetConsumerStatusRequest],
	remoting.GetConsumerStatusFromClient:     headerOf[remoting.GetConsumerStatusFromClientRequest],
	remoting.GetTopicsByCluster:              headerOf[remoting.GetTopicsByClusterRequest],
	remoting.QueryTopicConsumeByWho:          headerOf[remoting.TopicRequest],
	remoting.QueryConsumeTimeSpan:            headerOf[remoting.QueryConsumeTimeSpanRequest],
	remoting.GetConsumerRunningInfo:          headerOf[remoting.GetConsumerRunningInfoRequest],
	remoting.ConsumeMessageDirectly:          headerOf[remoting.ConsumeMessageDirectlyRequest],
	remoting.CloneGroupOffset:                headerOf[remoting.CloneGroupOffsetRequest],
	remoting.ViewBrokerStatsData:             headerOf[remoting.ViewBrokerStatsDataRequest],
	remoting.GetBrokerConsumeStats:           headerOf[remoting.GetBrokerConsumeStatsRequest],
	remoting.QueryConsumeQueue:               headerOf[remoting.QueryConsumeQueueRequest],
	remoting.QueryDataVersion:                headerOf[remoting.QueryDataVersionRequest],
	remoting.ResumeCheckHalfMessage:          headerOf[remoting.ResumeCheckHalfMessageRequest],
	remoting.PushReplyMessageToClient:        headerOf[remoting.PushReplyMessageRequest],
	remoting.QueryTopicsByConsumer:           headerOf[remoting.GetSubscriptionGroupRequest],
	remoting.QuerySubscriptionByConsumer:     headerOf[remoting.QuerySubscriptionByConsumerRequest],
	remoting.GetTopicConfig:                  headerOf[remoting.GetTopicConfigRequest],
	remoting.GetSubscriptionGroupConfig:      headerOf[remoting.GetSubscriptionGroupRequest],
	remoting.UpdateAndGetGroupForbidden:      headerOf[remoting.UpdateAndGetGroupForbiddenRequest],
	remoting.RecallMessage:                   headerOf[remoting.RecallMessageRequest],
	remoting.RegisterTopicInNamesrv:          headerOf[remoting.RegisterTopicRequest],
	remoting.GetBrokerMemberGroup:            headerOf[remoting.BrokerMemberGroupRequest],
	remoting.BrokerHeartbeat:                 headerOf[remoting.BrokerHeartbeatRequest],
	remoting.PopMessage:                      headerOf[remoting.PopMessageRequest],
	remoting.AckMessage:                      headerOf[remoting.AckMessageRequest],
	remoting.ChangeMessageInvisibleTime:      headerOf[remoting.ChangeInvisibleTimeRequest],
	remoting.PeekMessage:                     headerOf[remoting.PeekMessageRequest],
	remoting.Notification:                    headerOf[remoting.NotificationRequest],
	remoting.PollingInfo:                     headerOf[remoting.PollingInfoRequest],
}

// responseHeaders make the header struct of the answers to a request code.
var responseHeaders = map[int32]func() remoting.Header{
	remoting.SendMessage:                headerOf[remoting.SendMessageResponse],
	remoting.SendMessageV2:              headerOf[remoting.SendMessageResponse],
	remoting.SendBatchMessage:           headerOf[remoting.SendMessageResponse],
	remoting.PullMessage:                headerOf[remoting.PullMessageResponse],
	remoting.QueryMessage:               headerOf[remoting.QueryMessageResponse],
	remoting.QueryConsumerOffset:        headerOf[remoting.QueryConsumerOffsetResponse],
	remoting.SearchOffsetByTimestamp:    headerOf[remoting.SearchOffsetResponse],
	remoting.GetMaxOffset:               headerOf[remoting.GetMaxOffsetResponse],
	remoting.GetMinOffset:               headerOf[remoting.GetMinOffsetResponse],
	remoting.GetEarliestMsgStoretime:    headerOf[remoting.GetEarliestMsgStoretimeResponse],
	remoting.PopMessage:                 headerOf[remoting.PopMessageResponse],
	remoting.ChangeMessageInvisibleTime: headerOf[remoting.ChangeInvisibleTimeResponse],
	remoting.PeekMessage:                headerOf[remoting.PopMessageResponse],
	remoting.Notification:               headerOf[remoting.NotificationResponse],
	remoting.PollingInfo:                headerOf[remoting.PollingInfoResponse],
}

// untyped reports whether a code's handler ignores the header or reads its fields by name.
func untyped(code int32) bool {
	switch code {
	case remoting.ResetMasterFlushOffset, remoting.SwitchTimerEngine, remoting.GetAllTopicConfig, remoting.GetAllSubscriptionGroupConfig,
		remoting.SetCommitLogReadMode:
		return true
	}
	return code >= remoting.AuthCreateUser && code <= remoting.AuthListACL
}

// Every recorded header survives a round trip through its struct.
func TestHeaders_Golden(t *testing.T) {
	t.Parallel()
	seen := map[int32]bool{}
	for _, g := range goldenFrames(t) {
		cmd := decoded(t, g.raw)
		newHeader := requestHeaders[cmd.Code]
		if g.Kind == "response" {
			if newHeader = responseHeaders[g.ReqCode]; cmd.Code != remoting.Success {
				continue
			}
		} else if newHeader == nil && known(cmd.Code) && !untyped(cmd.Code) && !onlyCommon(&cmd.Ext) {
			t.Errorf("%s:%d: no header of %s", g.file, g.line, remoting.RequestCodeName(cmd.Code))
		}
		if newHeader == nil {
			continue
		}
		seen[g.Code] = true
		roundTrip(t, g, &cmd.Ext, newHeader)
	}
	assert.AtLeast(t, len(seen), 60, "compared the headers of this many codes")
}

func roundTrip(t *testing.T, g *goldenFrame, fields *remoting.Fields, newHeader func() remoting.Header) {
	t.Helper()
	first, second := newHeader(), newHeader()
	if err := remoting.DecodeHeader(fields, first); err != nil {
		assert.Equal(t, g.Peer, "raw", "%s:%d: %v", g.file, g.line, err)
		return
	}
	var ext remoting.ExtWriter
	remoting.EncodeHeader(&ext, first)
	again := decoded(t, remoting.AppendRequest(nil, 1, 1, 0, &ext, nil))
	require.NoError(t, remoting.DecodeHeader(&again.Ext, second), g)
	assert.DeepEqual(t, second, first, g)
	for _, f := range again.Ext.All() {
		if recorded, ok := fields.Get(string(f.Key)); ok && string(recorded) != string(f.Value) && g.Peer != "raw" {
			t.Errorf("%s:%d: %s = %q, recorded %q", g.file, g.line, f.Key, f.Value, recorded)
		}
	}
}

func known(code int32) bool {
	return remoting.RequestCodeName(code) != strconv.Itoa(int(code))
}

// onlyCommon reports whether every field is one that clients add to any request.
func onlyCommon(fields *remoting.Fields) bool {
	for _, f := range fields.All() {
		switch string(f.Key) {
		case "ReqT", "AccessKey", "Signature", "bname", "ns", "nsd", "lo":
		default:
			return false
		}
	}
	return true
}

// A header that lacks a required field is refused in RocketMQ's words.
func TestHeaders_MissingField(t *testing.T) {
	t.Parallel()
	for code, want := range map[int32]string{
		remoting.SendMessageV2: "topic", remoting.PullMessage: "consumerGroup", remoting.GetMaxOffset: "topic",
		remoting.ConsumerSendMsgBack: "offset", remoting.RegisterBroker: "brokerName", remoting.PopMessage: "consumerGroup",
	} {
		err := remoting.DecodeHeader(&remoting.Fields{}, requestHeaders[code]())
		var known *remoting.Error
		if !errors.As(err, &known) || known.Code != remoting.SystemError || known.Remark != "the custom field <"+want+"> is null" {
			t.Errorf("%s: %v", remoting.RequestCodeName(code), err)
		}
	}
}

// Malformed and oversized numbers are rejected.
func TestHeaders_BadNumbers(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"", "x", "1.5", "0x10", "2147483648", "-2147483649", "99999999999999999999", "1 "} {
		for _, h := range []struct {
			key    string
			header remoting.Header
			fields map[string]string
		}{
			{"e", new(remoting.SendMessageRequest), map[string]string{"a": "g", "b": "t", "c": "d", "d": "4", "f": "0", "g": "0", "h": "0"}},
			{"queueId", new(remoting.GetMaxOffsetRequest), map[string]string{"topic": "t"}},
		} {
			var fields remoting.Fields
			for k, v := range h.fields {
				fields.Set(k, v)
			}
			fields.Set(h.key, value)
			assert.Error(t, remoting.DecodeHeader(&fields, h.header), "%T accepted %q", h.header, value)
		}
	}
}
