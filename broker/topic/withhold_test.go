package topic_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func TestWithhold_StopsOnlyEventLoopsUntilTheLastRelease(t *testing.T) {
	t.Parallel()
	const name = "%RETRY%G"
	table := require.Value(topic.New(topic.Options{Clock: clock.Real{}, Log: testlog.Quiet()}))(t)
	creates := func() bool {
		config, _ := table.CreateRetryAsync(name, 1, topic.PermRead)
		return config != nil
	}
	release := table.Withhold(name)
	assert.False(t, creates())
	assert.True(t, table.CreateRetry(name, 1, topic.PermRead) != nil)
	assert.True(t, require.Value(table.Delete(name))(t))
	assert.False(t, creates())
	release()
	assert.True(t, creates())
}
