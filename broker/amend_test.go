package broker_test

import (
	"context"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestChange_KeepsWhatAnotherHasChangedSinceItsRead(t *testing.T) {
	b, ctx := labWithT(t).broker, t.Context()
	other := admin.New(admin.Options{Local: &admin.Local{Call: b.Call}})
	overtaken := func(ctx context.Context, code int32, ext *remoting.ExtWriter, body []byte) (*remoting.Command, error) {
		switch code {
		case remoting.UpdateAndCreateSubscriptionGroup:
			assert.NoError(t, other.PutGroup(ctx, "G", func(g *remoting.SubscriptionGroupConfig) { g.ConsumeEnable = false }))
		case remoting.UpdateAndCreateTopic:
			rig.Made(other.ChangeTopic(ctx, "T", admin.TopicChange{Perm: "r"}))
		}
		return b.Call(ctx, code, ext, body)
	}
	slow := admin.New(admin.Options{Local: &admin.Local{Call: overtaken}})
	assert.NoError(t, slow.PutGroup(ctx, "G", func(g *remoting.SubscriptionGroupConfig) { g.RetryMaxTimes = 3 }))
	assert.NoError(t, slow.CreateTopic(ctx, "T", 9, ""))
	assert.Equal(t, b.GroupConfig("G").RetryMaxTimes, 3)
	assert.False(t, b.GroupConfig("G").ConsumeEnable)
	assert.Equal(t, b.TopicConfig("T").ReadQueueNums, 9)
	assert.Equal(t, b.TopicConfig("T").Perm, 4)
}
