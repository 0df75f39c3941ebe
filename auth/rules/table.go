package rules

import (
	"fmt"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/remoting"
)

// A rule lists the checks for some request codes. They run in RocketMQ's order, so that remarks name the same resource.
type rule struct {
	checks []check
	codes  []int32
	public bool // needs no credentials
	added  bool // RocketMQ 5.5.0 has no such rule
}

func needs(checks ...check) rule { return rule{checks: checks} }
func added(checks ...check) rule { return rule{checks: checks, added: true} }

func (r rule) on(codes ...int32) rule {
	r.codes = codes
	return r
}

func byCode(rules ...rule) map[int32]*rule {
	table := make(map[int32]*rule)
	for i := range rules {
		for _, code := range rules[i].codes {
			if table[code] != nil {
				panic(fmt.Sprintf("rules: two rules for code %d", code))
			}
			table[code] = &rules[i]
		}
	}
	return table
}

const (
	pub    = auth.Pub
	sub    = auth.Sub
	get    = auth.Get
	update = auth.Update
)

// Codes without a constant are those that the server refuses or answers with a fixed text.
var brokerRules = byCode(
	// Producing.
	needs(send, lightQueues).on(remoting.SendMessage, remoting.SendMessageV2, remoting.SendBatchMessage),
	added(reply, lightQueues).on(remoting.SendReplyMessage, remoting.SendReplyMessageV2),
	needs(field("topic", explicit(auth.OnTopic), pub)).on(remoting.RecallMessage),
	needs(optionalTopic(pub), halfMessage).on(remoting.EndTransaction),

	// Consuming.
	needs(topic(sub), consumerGroup(sub)).on(remoting.PullMessage, remoting.PeekMessage),
	added(topic(sub), consumerGroup(sub)).on(remoting.LitePullMessage, remoting.PopLiteMessage, remoting.AckLiteMessage),
	needs(consumerGroup(sub), topic(sub)).on(remoting.PopMessage, remoting.Notification),
	needs(consumerGroup(sub), poppedTopic).on(remoting.AckMessage, remoting.ChangeMessageInvisibleTime),
	added(body(batchAck)).on(remoting.BatchAckMessage),
	needs(group("group", sub), sentBackMessage).on(remoting.ConsumerSendMsgBack),
	needs(topic(sub|get), consumerGroup(sub|get)).on(remoting.QueryConsumerOffset),
	needs(topic(sub|update), consumerGroup(sub|update)).on(remoting.UpdateConsumerOffset),
	needs(queueOffsets).on(remoting.SearchOffsetByTimestamp, remoting.GetMaxOffset, remoting.GetMinOffset),
	needs(body(heartbeat)).on(remoting.HeartBeat),
	needs(optional("consumerGroup", consumerGroup(sub))).on(remoting.UnregisterClient),
	needs(field("consumerGroup", private(auth.OnGroup), sub|get)).on(remoting.GetConsumerListByGroup),
	needs(body(lockBatch)).on(remoting.LockBatchMQ, remoting.UnlockBatchMQ),
	added(body(assignment)).on(remoting.QueryAssignment),
	added(body(clientConfig)).on(remoting.CheckClientConfig),
	added(body(liteSubscriptions)).on(remoting.LiteSubscriptionCtl),
	needs(consumerGroup(sub)).on(remoting.NotifyUnsubscribeLite),

	// Single messages.
	needs(field("topic", private(auth.OnTopic), sub|get)).on(remoting.QueryMessage),
	needs(viewedMessage).on(remoting.ViewMessageByID),
	needs(consumerGroup(sub), optionalTopic(sub), messageByID(sub)).on(remoting.ConsumeMessageDirectly),
	needs(optionalTopic(update), messageByID(update)).on(remoting.ResumeCheckHalfMessage),

	// Topics.
	needs(topic(auth.Create)).on(remoting.UpdateAndCreateTopic),
	added(body(createTopics)).on(remoting.UpdateAndCreateTopicList),
	needs(topic(auth.Delete)).on(remoting.DeleteTopicInBroker),
	added(body(deleteTopics)).on(remoting.DeleteTopicInBrokerList),
	needs(topic(get)).on(remoting.GetEarliestMsgStoretime, remoting.GetTopicStatsInfo, remoting.QueryTopicConsumeByWho,
		remoting.GetTopicConfig, 354),
	added(topic(get)).on(remoting.GetParentTopicInfo),
	added(liteNames("parentTopic")).on(remoting.GetLiteTopicInfo),
	added(liteNames("topic"), optional("group", group("group", get))).on(remoting.ListLiteTopics),

	// Groups.
	added(body(createGroup)).on(remoting.UpdateAndCreateSubscriptionGroup),
	added(body(createGroups)).on(remoting.UpdateAndCreateSubscriptionGroupList),
	needs(group("groupName", auth.Delete)).on(remoting.DeleteSubscriptionGroup),
	added(body(deleteGroups)).on(remoting.DeleteSubscriptionGroupList),
	needs(consumerGroup(get)).on(remoting.GetConsumerConnectionList, remoting.GetConsumerRunningInfo),
	needs(group("group", get)).on(remoting.QueryTopicsByConsumer, remoting.GetSubscriptionGroupConfig),
	added(group("group", get), liteNames("parentTopic")).on(remoting.GetLiteClientInfo),
	added(group("group", get)).on(remoting.GetLiteGroupInfo), // its handler calls RequireGet for the group's parent
	added(group("group", update)).on(remoting.TriggerLiteDispatch),

	// A group's progress on a topic.
	needs(consumerGroup(get), optionalTopic(get), topicList).on(remoting.GetConsumeStats),
	needs(consumerGroup(get), topic(get)).on(remoting.PollingInfo),
	needs(topic(get), group("group", get)).on(remoting.QueryConsumeTimeSpan, remoting.InvokeBrokerToGetConsumerStatus),
	needs(topic(get), optional("consumerGroup", consumerGroup(get))).on(remoting.QueryConsumeQueue),
	needs(group("group", get), optionalTopic(get)).on(remoting.QuerySubscriptionByConsumer),
	needs(group("compareGroup", get), topic(get)).on(remoting.QueryCorrectionOffset),
	needs(group("group", update), topic(update)).on(remoting.InvokeBrokerToResetOffset,
		remoting.UpdateAndGetGroupForbidden),
	needs(group("destGroup", update), optionalTopic(update)).on(remoting.CloneGroupOffset),

	// Other broker groups. They act for clients, on any topic.
	added(superUser).on(remoting.ForwardRequest, remoting.SurveyKeys, remoting.ReleaseKey, remoting.TransferMessages, remoting.LookUpKeys,
		remoting.BorrowTokens, remoting.ListTopicConsumers),
	added(cluster(update)).on(remoting.DrainBroker, remoting.ForgetBrokerGroup),
	added(cluster(get)).on(remoting.GetDrainStatus, remoting.GetLanes),

	// The broker's role.
	added(cluster(get)).on(remoting.GetReplicaStatus),
	added(cluster(update)).on(remoting.PromoteBroker, remoting.DemoteBroker, remoting.CatchUpReplica),

	// What /admin/ offers.
	added(cluster(update)).on(remoting.Operate),
	added(superUser).on(remoting.ReadBackup), // it returns the users' passwords

	// The broker.
	added().on(remoting.GetFindings), // its handler leaves out what the user may not see
	needs(cluster(get)).on(remoting.GetProducerConnectionList, remoting.ViewBrokerStatsData,
		remoting.GetBrokerConsumeStats, remoting.GetAllProducerInfo, 355,
		remoting.AuthGetUser, remoting.AuthListUser, remoting.AuthGetACL, remoting.AuthListACL),
	added(cluster(get)).on(remoting.GetBrokerConfig, remoting.GetBrokerRuntimeInfo, remoting.GetAllTopicConfig,
		remoting.GetAllSubscriptionGroupConfig, remoting.GetAllConsumerOffset, remoting.GetAllDelayOffset,
		remoting.GetTimerCheckPoint, remoting.GetTimerMetrics, remoting.GetAllMessageRequestMode,
		remoting.GetSystemTopicListFromBroker, remoting.GetBrokerHAStatus, remoting.GetBrokerEpochCache, remoting.GetColdDataFlowCtrInfo,
		remoting.GetBrokerLiteInfo),
	needs(cluster(update)).on(remoting.ResetMasterFlushOffset, 902, 903, 905, 906, 1008,
		remoting.AuthCreateUser, remoting.AuthUpdateUser, remoting.AuthDeleteUser,
		remoting.AuthCreateACL, remoting.AuthUpdateACL, remoting.AuthDeleteACL),
	added(cluster(update)).on(remoting.GetReplicaState), // it returns offsets to the master
	added(cluster(get)).on(remoting.GetSeedOffer, remoting.VerifySignature),
	added(superUser).on(remoting.GetSeed), // it returns every topic's messages
	added(cluster(update)).on(remoting.UpdateBrokerConfig, remoting.CleanExpiredConsumeQueue, remoting.CleanUnusedTopic,
		remoting.DeleteExpiredCommitLog, remoting.SetMessageRequestMode, remoting.SwitchTimerEngine, remoting.PopRollback,
		remoting.UpdateAndCreateStaticTopic, remoting.UpdateColdDataFlowCtrConfig, remoting.RemoveColdDataFlowCtrConfig,
		remoting.SetCommitLogReadMode),
)

// nameServerRules also guard a controller.
var nameServerRules = byCode(
	// Not every client signs its look-ups.
	rule{public: true}.on(remoting.GetRouteInfoByTopic, remoting.GetBrokerClusterInfo, remoting.GetBrokerMemberGroup,
		remoting.GetAllTopicListFromNameserver, remoting.GetTopicsByCluster, remoting.GetSystemTopicListFromNS,
		remoting.GetUnitTopicList, remoting.GetHasUnitSubTopicList, remoting.GetHasUnitSubUnunitTopicList,
		remoting.GetKVConfig, remoting.GetKVListByNamespace, remoting.GetNamesrvConfig, 1004, 1005, 1006),
	// QUERY_DATA_VERSION and BROKER_HEARTBEAT are writes: they keep a registration alive.
	added(cluster(update)).on(remoting.RegisterBroker, remoting.UnregisterBroker, remoting.QueryDataVersion,
		remoting.BrokerHeartbeat, remoting.WipeWritePermOfBroker, remoting.AddWritePermOfBroker,
		remoting.RegisterTopicInNamesrv, remoting.PutKVConfig, remoting.DeleteKVConfig, remoting.UpdateNamesrvConfig,
		1001, 1002, 1003, 1009, 1010, 1011, 1012, 1013, 1014, 1015, 1016, 1017, 1018,
		remoting.ControllerRaft, remoting.ControllerChangePeer, remoting.ControllerImportGroup, remoting.ControllerRecover, remoting.ControllerApply),
	added(cluster(update)).on(remoting.ForgetAbsentGroup),
	added(deleteRoute).on(remoting.DeleteTopicInNamesrv),
	added(cluster(get)).on(remoting.GetFindings),
)
