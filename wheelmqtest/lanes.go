package wheelmqtest

import (
	"context"

	"github.com/wheelmq/wheelmq/internal/model/lane"
)

// OpenLane gives the messages with WMQ_LANE=name to a group of their own instead of base, and returns that group.
// SetGroup sets its other attributes, such as "lane.idle=10m".
func (mq *Broker) OpenLane(base, name string) (group string) {
	mq.t.Helper()
	return mq.setLane(base, name, lane.Open)
}

// CloseLane closes a lane, whose base then gets what it has not consumed. Members that still hold messages have up to
// 30 s on the broker's clock to finish them.
func (mq *Broker) CloseLane(base, name string) {
	mq.t.Helper()
	mq.setLane(base, name, lane.Closed)
}

func (mq *Broker) setLane(base, name, state string) (group string) {
	mq.t.Helper()
	group = lane.GroupName(base, name)
	mq.within("create the group "+group, operationTimeout, func(ctx context.Context) error {
		_, err := mq.Control().PutGroup(ctx, group, nil, nil)
		return err
	})
	mq.SetGroup(group, lane.AttributeOf+"="+base, lane.AttributeName+"="+name, lane.AttributeState+"="+state)
	return group
}
