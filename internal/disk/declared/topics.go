package declared

import (
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// A Topic is a system topic. Its records travel with the log, and grow does not copy the topic to a new broker group.
type Topic struct {
	Service      string
	Sends, Pulls bool // what clients may do
	Stays        bool // a drain leaves users' messages behind here, and reports them as unread
}

// Topics has the system topics with fixed names.
var Topics = map[string]Topic{
	message.TopicSchedule:       {Service: "schedule"},
	message.TopicTimer:          {Service: "timers"}, // RocketMQ takes sends, but a foreign record would stop every timer
	message.TopicParked:         {Service: "park", Pulls: true},
	message.TopicChanges:        {Service: "changes"},
	message.TopicCluster:        {Service: "cluster"},
	message.TopicLightOffsets:   {Service: "lightOffsets"},
	message.TopicLightDeletions: {Service: "store"},
	message.TopicLanes:          {Service: "lanes"},
	message.TopicDedup:          {Service: "dedup"},
	message.TopicTransHalf:      {Service: "transactions"},
	message.TopicTransOpHalf:    {Service: "transactions"},
	message.TopicTransCheckMax:  {Service: "transactions", Pulls: true, Stays: true},

	// RocketMQ's clients and tools expect these.
	message.TopicAutoCreate:    {Service: "topics", Sends: true, Pulls: true},
	message.TopicBenchmark:     {Service: "topics", Sends: true, Pulls: true},
	message.TopicTrace:         {Service: "topics", Sends: true, Pulls: true},
	topicname.Checkpoint:       {Service: "topics", Sends: true, Pulls: true},
	message.TopicSelfTest:      {Service: "topics", Pulls: true},
	message.TopicOffsetMoved:   {Service: "topics", Pulls: true},
	topicname.RocksTransHalf:   {Service: "topics", Sends: true},
	topicname.RocksTransOpHalf: {Service: "topics", Sends: true},
}
