// Package topic (internal to WheelMQ) holds the broker's topics, their permissions and the rules for automatic
// creation. It persists them in RocketMQ's topics.json format.
package topic

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/remoting"
)

// Config is a topic's configuration. A Config returned by a Table must not be modified.
type Config = remoting.TopicConfig

// Bits of Config.Perm.
const (
	PermRead    int32 = 4
	PermWrite   int32 = 2
	PermInherit int32 = 1
)

// Format prints a configuration as RocketMQ's remarks do.
func Format(c *Config) string {
	return fmt.Sprintf("TopicConfig [topicName=%s, readQueueNums=%d, writeQueueNums=%d, perm=%s, topicFilterType=%s, "+
		"topicSysFlag=%d, order=%t, attributes=%s]", c.TopicName, c.ReadQueueNums, c.WriteQueueNums, formatPerm(c.Perm),
		c.TopicFilterType, c.TopicSysFlag, c.Order, formatAttributes(c.Attributes))
}

func formatPerm(perm int32) string {
	text := []byte("---")
	for i, bit := range [...]int32{PermRead, PermWrite, PermInherit} {
		if perm&bit != 0 {
			text[i] = "RWX"[i]
		}
	}
	return string(text)
}

func formatAttributes(attributes map[string]string) string {
	items := collect.Map(slices.Sorted(maps.Keys(attributes)), func(key string) string { return key + "=" + attributes[key] })
	return "{" + strings.Join(items, ", ") + "}"
}

// Adopted returns a default configuration for a topic that was recovered from its queues.
func Adopted(name string, queues int32) Config {
	return *newConfig(name, queues, queues, PermRead|PermWrite)
}

// Default returns RocketMQ's default configuration of a topic.
func Default(name string) Config { return *newConfig(name, 16, 16, PermRead|PermWrite) }

func newConfig(name string, read, write, perm int32) *Config {
	return &Config{
		Attributes: map[string]string{}, TopicName: name, ReadQueueNums: read, WriteQueueNums: write, Perm: perm,
		TopicFilterType: "SINGLE_TAG",
	}
}

func equal(a, b *Config) bool {
	return a.Order == b.Order && a.Perm == b.Perm && a.ReadQueueNums == b.ReadQueueNums &&
		a.WriteQueueNums == b.WriteQueueNums && a.TopicFilterType == b.TopicFilterType &&
		a.TopicSysFlag == b.TopicSysFlag && maps.Equal(a.Attributes, b.Attributes)
}

// QueueFor returns the queue for a message that was addressed to queueID earlier. If the topic has shrunk since, it
// picks a queue that consumers still read.
func QueueFor(c *Config, queueID int32) int32 {
	if queueID < c.ReadQueueNums {
		return queueID
	}
	if queues := cmp.Or(max(0, c.ReadQueueNums), max(0, c.WriteQueueNums)); queues > 0 {
		return queueID % queues
	}
	return queueID
}

// Restrict masks the permissions of a registration with brokerPermission. It keeps the inherit bit.
func Restrict(table map[string]Config, brokerPermission int32) {
	for name, config := range table {
		config.Perm &= brokerPermission | PermInherit
		table[name] = config
	}
}
