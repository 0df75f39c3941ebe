package mqadmin

import (
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/remoting"
)

var getConsumerConfig = &command{
	name: "getConsumerConfig", about: "Show the settings of a consumer group.", alternative: "groups",
	flags: []flag{groupFlag}, run: (*session).getConsumerConfig,
}

func (s *session) getConsumerConfig() error {
	brokers, err := s.brokerGroups("", s.opts.StartWait)
	for _, b := range hashOrder(brokers, func(b remoting.BrokerData) int32 { return stringHash(b.BrokerName) }) {
		// The request for a single group would create it on RocketMQ.
		var all remoting.SubscriptionGroupWrapper
		if failure := s.request(addressOf(b), remoting.GetAllSubscriptionGroupConfig, nil, &all); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", b.BrokerName, failure))
		} else if g, ok := all.SubscriptionGroupTable[s.values["g"]]; ok {
			s.printf("=============================%s:%s=============================\n", b.Cluster, b.BrokerName)
			s.printGroupConfig(g)
		}
	}
	return err
}

func (s *session) printGroupConfig(g remoting.SubscriptionGroupConfig) {
	subscriptions := ""
	if len(g.SubscriptionDataSet) > 0 {
		subscriptions = stringsText(collect.Map(g.SubscriptionDataSet, func(d remoting.SimpleSubscriptionData) string {
			return fmt.Sprintf("SimpleSubscriptionData{topic=%s, expressionType=%s, expression=%s, version=%d}",
				d.Topic, d.ExpressionType, d.Expression, d.Version)
		}))
	}
	row := func(name string, value any) { s.printf("%-40s=  %v\n", name, value) }
	row("groupName", g.GroupName)
	row("consumeEnable", g.ConsumeEnable)
	row("consumeFromMinEnable", g.ConsumeFromMinEnable)
	row("consumeBroadcastEnable", g.ConsumeBroadcastEnable)
	row("consumeMessageOrderly", g.ConsumeMessageOrderly)
	row("retryQueueNums", g.RetryQueueNums)
	row("retryMaxTimes", g.RetryMaxTimes)
	row("groupRetryPolicy", policyText(g.GroupRetryPolicy))
	row("brokerId", g.BrokerID)
	row("whichBrokerWhenConsumeSlowly", g.WhichBrokerWhenConsumeSlowly)
	row("notifyConsumerIdsChangedEnable", g.NotifyConsumerIDsChangedEnable)
	row("groupSysFlag", g.GroupSysFlag)
	row("consumeTimeoutMinute", g.ConsumeTimeoutMinute)
	row("subscriptionDataSet", subscriptions)
	row("attributes", mapText(hashedKeys(g.Attributes), g.Attributes))
}
