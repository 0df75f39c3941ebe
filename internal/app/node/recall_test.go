package node_test

import (
	"context"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

// TestRecall_IsAllowedUnlessSomebodySaysNo: the default is this server's, so the profile of the
// real broker switches it off, but not what the operator has set.
func TestRecall_IsAllowedUnlessSomebodySaysNo(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]int32{
		"":                                       remoting.TopicNotExist, // which is looked at next
		"recallMessageEnable=true":               remoting.TopicNotExist,
		"profile=5.5.0 recallMessageEnable=true": remoting.TopicNotExist,
		"recallMessageEnable=false":              remoting.NoPermission,
		"profile=5.5.0":                          remoting.NoPermission,
		"brokerPermission=4":                     remoting.TopicNotExist,
		"brokerPermission=4 allowRecallWhenBrokerNotWriteable=false": remoting.ServiceNotAvailable,
	} {
		i := start(t, t.TempDir(), strings.Fields(set)...)
		assert.Equal(t, i.ask(remoting.RecallMessage, "topic=NOPE recallHandle=x").Code, want, "%q", set)
		assert.NoError(t, i.Close(context.Background()))
	}
}
