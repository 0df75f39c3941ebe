package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// FormerMembers returns the members that have recently left a consumer group, the latest first. RocketMQ's brokers remember none.
func (c *Client) FormerMembers(ctx context.Context, group string) (list []remoting.FormerMember, err error) {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range brokers {
		ext := rpc.Ext(&remoting.GetConsumerConnectionListRequest{ConsumerGroup: group})
		ext.Bool(remoting.FieldFormer, true)
		reply, err := succeeded(c.call(ctx, b.Addr, remoting.GetConsumerConnectionList, ext, nil, 0))
		if hasCode(err, remoting.ConsumerNotOnline) {
			continue
		} else if err != nil {
			return nil, err
		}
		var got remoting.FormerMembers
		if err := fastjson.Unmarshal(reply.Body, &got); err != nil {
			return nil, fmt.Errorf("admin: decode the former members of %s from %s: %w", group, b.Addr, err)
		}
		list = mergeStays(list, got.Members)
	}
	slices.SortStableFunc(list, func(a, b remoting.FormerMember) int { return cmp.Compare(b.LeftMs, a.LeftMs) })
	return list, nil
}

// mergeStays adds the former members of one broker. A process connects to every broker, so its overlapping stays are one.
func mergeStays(list, more []remoting.FormerMember) []remoting.FormerMember {
	ofOthers := len(list)
	for _, m := range more {
		i := slices.IndexFunc(list[:ofOthers], func(known remoting.FormerMember) bool {
			return known.ClientID == m.ClientID && known.JoinedMs <= m.LeftMs && m.JoinedMs <= known.LeftMs
		})
		if i < 0 {
			list = append(list, m)
		} else {
			list[i].JoinedMs, list[i].LeftMs = min(list[i].JoinedMs, m.JoinedMs), max(list[i].LeftMs, m.LeftMs)
		}
	}
	return list
}
