package node_test

import (
	"cmp"
	"strings"

	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/remoting"
)

// commonFields make a valid header for most request codes. The words in capitals are filled in by loopLab.use.
const commonFields = `topic=NAME consumerGroup=NAME group=NAME groupName=NAME producerGroup=P srcGroup=NAME destGroup=NAME
	clientId=absent clientID=c queueId=0 queueOffset=0 offset=0 commitOffset=0 maxMsgNums=1 maxMsgNum=1 maxNum=1 sysFlag=0 flag=0
	suspendTimeoutMillis=0 subscription=* subVersion=0 expressionType=TAG invisibleTime=60000 pollTime=0 initMode=0 extraInfo=HANDLE
	defaultTopic=TBW102 defaultTopicQueueNums=1 bornTimestamp=1 unitMode=true timestamp=0 beginTimestamp=0 endTimestamp=1 isForce=true
	readQueueNums=2 writeQueueNums=2 perm=6 topicFilterType=SINGLE_TAG cleanOffset=true namespace=N key=NAME value=v
	clusterName=DefaultCluster cluster=DefaultCluster brokerName=other brokerId=1 brokerAddr=ADDRESS haServerAddr=ADDRESS
	username=NAME subject=User:NAME clientAddr=absent`

// A sample is a request with the common fields and its own, which take precedence.
type sample struct{ fields, body string }

const (
	liteFields = "topic=P consumerGroup=G clientId=c parentTopic=P liteTopic=NAME attemptId=NAME"
	lockBody   = `{"consumerGroup":"NAME","clientId":"c","mqSet":[{"topic":"NAME","brokerName":"broker-a","queueId":0}]}`
	beatBody   = `{"clientID":"c","producerDataSet":[{"groupName":"P"}],"consumerDataSet":[{"groupName":"NAME","unitMode":true,` +
		`"consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING","subscriptionDataSet":[{"topic":"NAME","subString":"*"}]}]}`
)

var sendSamples = []sample{
	{"", "x"}, {"topic=%RETRY%NAME", "x"}, {"topic=%RETRY%NAME reconsumeTimes=99", "x"},
	{"properties=DELAY\x013", "x"}, {"properties=TIMER_DELAY_SEC\x0160\x02WMQ_TIMER_KEY\x01k", "x"},
	{"properties=WMQ_DEDUP_KEY\x01NAME", "x"}, {"topic=P properties=__LITE_TOPIC\x01NAME", "x"}, halfMessage,
}

var halfMessage = sample{"sysFlag=4 properties=TRAN_MSG\x01true\x02PGROUP\x01P", "x"}

// samples has the requests of the codes that need more than commonFields.
var samples = map[int32][]sample{
	remoting.SendMessage:         sendSamples,
	remoting.SendMessageV2:       {{"", "x"}},
	remoting.SendBatchMessage:    {{"", batchOf(2)}},
	remoting.SendReplyMessage:    {{"", "x"}},
	remoting.SendReplyMessageV2:  {{"", "x"}},
	remoting.ConsumerSendMsgBack: {{"offset=STORED delayLevel=0", ""}, {"offset=STORED delayLevel=-1", ""}},
	remoting.EndTransaction:      {{"commitLogOffset=HALF tranStateTableOffset=POSITION commitOrRollback=8", ""}},
	remoting.RecallMessage:       {{"recallHandle=RECALL", ""}},
	remoting.PullMessage:         {{"sysFlag=5", ""}},
	remoting.LitePullMessage:     {{"sysFlag=5", ""}},
	remoting.PopMessage:          {{"topic=Known", ""}, {"topic=Known order=true", ""}},
	remoting.Notification:        {{"topic=Known", ""}},
	remoting.PopLiteMessage:      {{liteFields, ""}, {"topic=P attemptId=a", ""}},
	remoting.BatchAckMessage:     {{"", `{"acks":[{"c":"NAME","t":"NAME","r":"0","pt":POPPED,"it":60000,"b":"AQ=="}]}`}},
	remoting.SwitchTimerEngine:   {{"E_T=F", ""}},
	remoting.HeartBeat:           {{"", beatBody}},
	remoting.LockBatchMQ:         {{"", lockBody}},
	remoting.UnlockBatchMQ:       {{"", lockBody}},
	remoting.LiteSubscriptionCtl: {
		{"", `{"subscriptionSet":[{"action":"PARTIAL_ADD","clientId":"c","group":"G","topic":"P","liteTopicSet":["NAME"]}]}`},
	},
	remoting.RegisterTopicInNamesrv: {{"", `{"queueDatas":[{"brokerName":"broker-a","readQueueNums":1,"perm":6}]}`}},
	remoting.QueryDataVersion:       {{"", `{"counter":1}`}},

	// These run on workers. They are here because they write files that handlers on the event loop depend on.
	remoting.UpdateAndCreateSubscriptionGroup: {{"", `{"groupName":"NAME","consumeEnable":true,"retryQueueNums":1}`}},
	remoting.UpdateAndCreateTopic:             {{"attributes=+reserve.time=600", ""}},
	remoting.UpdateAndCreateStaticTopic:       {{"topic=StaticNAME", `{"topic":"StaticNAME","bname":"broker-a"}`}},
	remoting.UpdateAndGetGroupForbidden:       {{"readable=false", ""}, {"readable=true", ""}},
	remoting.SetMessageRequestMode:            {{"", `{"topic":"NAME","consumerGroup":"NAME","mode":"PULL"}`}},
	remoting.UpdateBrokerConfig:               {{"", "defaultTopicQueueNums=3\nbrokerPermission=7"}},
	remoting.UpdateColdDataFlowCtrConfig:      {{"", "NAME=1000000"}},
	remoting.AuthCreateUser:                   {{"", `{"password":"another-one"}`}},
	remoting.AuthCreateACL:                    {{"subject=User:guest", `{"policies":[{"entries":[{"resource":"Topic:T","actions":["Pub"],"decision":"Allow"}]}]}`}},
}

// answers has the response codes other than SUCCESS that show that a handler has done its work.
var answers = map[int32]int32{
	remoting.PopLiteMessage: remoting.PollingTimeout,
	// The reply is stored, but no requester waits for it.
	remoting.SendReplyMessage:   remoting.SystemError,
	remoting.SendReplyMessageV2: remoting.SystemError,
	// peers.Handler has left the event loop when it rejects the empty body.
	remoting.ForwardRequest:     remoting.InvalidParameter,
	remoting.SurveyKeys:         remoting.InvalidParameter,
	remoting.ReleaseKey:         remoting.InvalidParameter,
	remoting.TransferMessages:   remoting.InvalidParameter,
	remoting.ForgetBrokerGroup:  remoting.InvalidParameter,
	remoting.DrainBroker:        remoting.InvalidParameter,
	remoting.GetDrainStatus:     remoting.InvalidParameter,
	remoting.LookUpKeys:         remoting.InvalidParameter,
	remoting.BorrowTokens:       remoting.InvalidParameter,
	remoting.ListTopicConsumers: remoting.InvalidParameter,
}

func samplesOf(code int32) []sample {
	if list := samples[code]; list != nil {
		return list
	}
	return []sample{{}}
}

func (s sample) encode(values *strings.Replacer) (*remoting.ExtWriter, []byte) {
	fields := make(map[string]string)
	for field := range strings.FieldsSeq(s.fields + " " + commonFields) {
		key, value, _ := strings.Cut(field, "=")
		fields[key] = cmp.Or(fields[key], values.Replace(value))
	}
	return headers.Map(fields), []byte(values.Replace(s.body))
}
