package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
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
		var refused *remoting.Error
		err := recall(t, i.BrokerAddr())
		assert.True(t, errors.As(err, &refused) && refused.Code == want, "%q: %v, want code %d", set, err, want)
		assert.NoError(t, i.Close(context.Background()))
	}
}

func recall(t *testing.T, addr string) error {
	t.Helper()
	c := dial(t, addr)
	_, err := c.Call(t.Context(), remoting.RecallMessage, headers.Fields("topic", "NOPE", "recallHandle", "x"), nil)
	return err
}
