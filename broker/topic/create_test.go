package topic_test

import (
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

// gatedDir saves nothing while a test holds its gate.
type gatedDir struct {
	persist.Dir
	gate sync.Mutex
}

func (d *gatedDir) Save(name string, v any) error {
	d.gate.Lock()
	defer d.gate.Unlock()
	return d.Dir.Save(name, v)
}

func TestCreateOnSendAsync_ASecondSendWaitsForTheSameWrite(t *testing.T) {
	t.Parallel()
	dir := &gatedDir{Dir: persist.At(t.TempDir())}
	table := newTable(t, "", func(o *topic.Options) { o.Config = dir })
	dir.gate.Lock()
	_, first := table.CreateOnSendAsync("T", message.TopicAutoCreate, 4, 0)
	_, second := table.CreateOnSendAsync("T", message.TopicAutoCreate, 4, 0)
	dir.gate.Unlock()
	assert.NotEqual(t, first, nil, "the write of the first send")
	assert.True(t, second == first, "the second send waits for it too")
	assert.NoError(t, table.Flush())
}
