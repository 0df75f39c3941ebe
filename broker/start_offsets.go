package broker

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/start"
	"github.com/wheelmq/wheelmq/difference"
)

// assembleStartOffsets creates the survey that gives the consumer groups of other broker groups a start in new queues.
func (b *Broker) assembleStartOffsets() error {
	b.survey = start.NewSurvey(start.SurveyOptions{
		Store: b.store, Offsets: b.offsets, Groups: b.groups, Peers: b.cluster.peers, RecentBytes: recentBytes(),
		WireClock: b.opts.WireClock, Log: b.opts.Log,
	})
	lead := func() {
		if b.opts.Differences.On(difference.AddedQueuesFromStart) {
			b.survey.Start()
		}
	}
	b.add(service{
		name: "startOffsets", close: b.survey.Close, arrived: b.survey.Arrived,
		promote: func() error { lead(); return nil },
		start: func() {
			if !b.Standby() {
				lead()
			}
		},
	})
	return nil
}

// readQueues returns the number of queues that consumers of a topic can read.
func (b *Broker) readQueues(name string) int32 {
	if config := b.topics.GetString(name); config != nil {
		return config.ReadQueueNums
	}
	return 0
}
