package admin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/message"
)

// A KeySearch selects the records with a timer key or a message key.
type KeySearch struct {
	Key, Topic string // the topic "" means all
	ToMs       int64  // the latest store time; 0 means no limit
	OnlyTimers bool   // Key is no message key
}

// RecordsWithKey returns the newest records of a search, oldest first and without their bodies. If there may be more,
// earlierMs is the ToMs that finds them.
func (c *Client) RecordsWithKey(ctx context.Context, s KeySearch) (records []Message, earlierMs int64, err error) {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return nil, 0, err
	}
	type query struct{ topic, key string }
	queries := []query{{message.TopicTimer, message.TimerKeyPrefix + s.Key}, {message.TopicTransHalf, message.TimerKeyPrefix + s.Key}}
	if !s.OnlyTimers {
		topics, err := c.allTopics(ctx, brokers)
		if err != nil {
			return nil, 0, err
		}
		for _, topic := range searchTopics(topics, s.Topic) {
			queries = append(queries, query{topic, s.Key})
		}
	}
	var mu sync.Mutex
	err = each(len(queries), noProgress, func(i int) error {
		found, err := c.queryUntil(ctx, brokers, queries[i].topic, queries[i].key, indexKey, cmp.Or(s.ToMs, math.MaxInt64))
		for i := range found {
			found[i].Body = nil
		}
		mu.Lock()
		defer mu.Unlock()
		records = inOrder(append(records, slices.DeleteFunc(found, func(m Message) bool { return m.Origin() == "" })...))
		records = records[max(0, len(records)-MaxFound):] // further back, a full answer would leave gaps
		return err
	})
	if len(records) == MaxFound {
		earlierMs = min(records[0].StoreMs, records[MaxFound-1].StoreMs-1)
	}
	return OfTopic(records, s.Topic), earlierMs, err
}
