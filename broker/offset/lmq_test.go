package offset_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestOffsetsOfAStoreWithEnableLmq(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	rocketMQSaves := func(name string, timestamp int64, table string) {
		text := fmt.Sprintf(`{"dataVersion":{"counter":1,"stateVersion":0,"timestamp":%d},`+
			`"lmqOffsetTable":{"%%LMQ%%a@%%LMQ%%g":1},"offsetTable":{%s}}`, timestamp, table)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	run := func(step string, want [2]int64, commit int64) {
		table := open(t, dir, clock.NewVirtual(0))
		assert.Equal(t, [2]int64{table.Query(b("g"), b("T"), 0), table.Query(b("g"), b("T"), 1)}, want, "%s: offsets", step)
		table.Commit(b("g"), b("T"), 0, commit)
		require.NoError(t, table.Close())
	}
	rocketMQSaves("lmqConsumerOffset.json", 1000, `"T@g":{0:5,1:7}`)
	run("first start", [2]int64{5, 7}, 2)
	run("the import does not undo a later commit", [2]int64{2, 7}, 2)
	rocketMQSaves("lmqConsumerOffset.json", 2000, `"T@g":{0:9,1:9}`)
	run("RocketMQ ran in between", [2]int64{9, 9}, 9)
	rocketMQSaves("consumerOffset.json", 3000, `"T@g":{0:20}`)
	run("enableLmq was switched off", [2]int64{20, 9}, 20)
}
