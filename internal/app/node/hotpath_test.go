package node_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// hotLoad is what TestHotPath_SkipsNothing sends through one connection, in flight together.
type hotLoad struct {
	frames []byte
	sent   int // requests
}

func (l *hotLoad) add(code int32, fields string, body []byte) {
	l.frames = remoting.AppendRequest(l.frames, code, int32(l.sent), 0, extOf(fields), body)
	l.sent++
}

func (l *hotLoad) send(props string, body []byte) {
	l.add(remoting.SendMessageV2, "a=P b=T c=TBW102 d=4 e=0 f=0 g=1 h=0 j=0 k=false m=false i="+props, body)
}

func (l *hotLoad) batch(items []byte) {
	l.add(remoting.SendBatchMessage, "a=P b=T c=TBW102 d=4 e=0 f=0 g=1 h=0 m=true", items)
}

func appendBatchItem(items, body, props []byte) []byte {
	items = binary.BigEndian.AppendUint32(items, uint32(4+4+4+4+4+len(body)+2+len(props)))
	items = append(items, make([]byte, 12)...) // magic, CRC, flag
	items = append(binary.BigEndian.AppendUint32(items, uint32(len(body))), body...)
	return append(binary.BigEndian.AppendUint16(items, uint16(len(props))), props...)
}

// run writes everything at once and returns the replies by opaque.
func (l *hotLoad) run(t *testing.T, addr string) []*remoting.Command {
	t.Helper()
	c := require.Value(net.Dial("tcp", addr))(t)
	defer c.Close()
	require.NoError(t, c.SetDeadline(time.Now().Add(await.Patience)))
	go func() { _, _ = c.Write(l.frames) }()
	replies := make([]*remoting.Command, l.sent)
	for range replies {
		frame := make([]byte, 4)
		require.Value(io.ReadFull(c, frame))(t)
		frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
		require.Value(io.ReadFull(c, frame[4:]))(t)
		reply := new(remoting.Command)
		require.NoError(t, remoting.Decode(frame, reply))
		replies[reply.Opaque] = reply
	}
	return replies
}

// metrics reads what the console shows, by name and labels.
func (g guarded) metrics() map[string]float64 {
	g.t.Helper()
	all := map[string]float64{}
	for line := range strings.SplitSeq(g.page("/metrics"), "\n") {
		// What all of a broker's metrics have is left out.
		line = strings.NewReplacer(`{cluster="DefaultCluster",node_id="broker-a",node_type="broker",otel_scope_name="broker-meter"}`, "").Replace(line)
		if name, value, ok := strings.Cut(line, " "); ok && name != "#" {
			if n, err := strconv.ParseFloat(value, 64); err == nil {
				all[name] = n
			}
		}
	}
	return all
}

// The figures of docs/internals/benchmarks.md mean nothing if the fast path saves a hook or a counter:
// every message of a pipelined load meets every hook and is counted exactly once.
func TestHotPath_SkipsNothing(t *testing.T) {
	const n, inBatch = 200, 5
	i := start(t, t.TempDir())
	var load hotLoad
	var item []byte
	for k := range n {
		body := fmt.Appendf(nil, "body-%04d", k)
		load.send(string(message.PropertyAppend(nil, message.PropertyTags, "A")), body)
		load.send(string(message.PropertyAppend(nil, message.PropertySource, "1:2:3")), body)       // stripped
		load.send(string(message.PropertyAppend(nil, message.PropertyDelay, "18")), body)           // rewritten
		load.send(string(message.PropertyAppend(nil, message.PropertyTimerDelaySec, "9000")), body) // rewritten, too
		item = item[:0]
		for range inBatch {
			item = appendBatchItem(item, body, message.PropertyAppend(nil, message.PropertySource, "1:2:3"))
		}
		load.batch(item)
	}
	before := i.metrics()
	for _, reply := range load.run(t, i.BrokerAddr()) {
		require.Equal(t, reply.Code, remoting.Success, "a send: %s", reply.Remark)
	}

	const inQueue = n * (2 + inBatch)
	got, gotBytes := 0, 0
	for offset := 0; offset < inQueue; {
		reply := i.want(0, "", remoting.PullMessage, fmt.Sprint("consumerGroup=g topic=T queueId=0 maxMsgNums=32 sysFlag=4 commitOffset=0 ",
			"suspendTimeoutMillis=0 subVersion=0 subscription=* expressionType=TAG queueOffset=", offset), "")
		for body := reply.Body; len(body) > 0; offset++ {
			v := require.Value(message.ParseVerify(body))(t)
			source, ok := message.PropertyGet(v.Properties, message.PropertySource)
			require.False(t, ok, "message %d kept the source %q that a client set", offset, source)
			got, gotBytes, body = got+1, gotBytes+int(v.Size), body[v.Size:]
		}
	}

	// The last frames are counted when their replies have left.
	const frames = `wheelmq_frames_total{port="broker",server="broker"}`
	var after map[string]float64
	await.Until(t, "all frames are counted", func() bool {
		after = i.metrics()
		return after[frames]-before[frames] >= 5*n+(inQueue+31)/32
	})
	for queueID, topicName := range map[string]string{"17": message.TopicSchedule, "0": message.TopicTimer} {
		end := i.want(0, "", remoting.GetMaxOffset, "topic="+topicName+" queueId="+queueID, "")
		assert.Equal(t, fieldOf(end, "offset"), strconv.Itoa(n), "messages in %s", topicName)
	}
	assert.Equal(t, got, inQueue, "readable")
	for name, want := range map[string]int{
		"wheelmq_messages_put_total": n * (4 + inBatch),
		"wheelmq_puts_failed_total":  0,
		"wheelmq_messages_got_total": inQueue,
		"wheelmq_got_bytes_total":    gotBytes,
		"wheelmq_pulls_missed_total": 0,
		frames:                       5*n + (inQueue+31)/32,
	} {
		_, ok := after[name]
		assert.True(t, ok, "no metric %s", name)
		assert.Equal(t, after[name]-before[name], float64(want), "the growth of %s", name)
	}
	require.NoError(t, i.Close(context.Background()))
}

// A batch arrives as one, but each of its messages can wake a consumer, and each counts under its topic and size.
func TestHotPath_BatchWakesByAnyTag(t *testing.T) {
	i := start(t, t.TempDir())
	defer i.Close(context.Background())
	tagged := func(items []byte, size int, tag string) []byte {
		return appendBatchItem(items, make([]byte, size), message.PropertyAppend(nil, message.PropertyTags, tag))
	}
	var load hotLoad
	load.batch(tagged(nil, 1, "A"))
	load.add(remoting.PullMessage, "consumerGroup=g topic=T queueId=0 queueOffset=1 maxMsgNums=32 sysFlag=6 commitOffset=0 "+
		"suspendTimeoutMillis=3600000 subVersion=0 subscription=B", nil)
	load.batch(tagged(tagged(tagged(nil, 1, "A"), 2000, "B"), 1, "A"))
	pulled := load.run(t, i.BrokerAddr())[1].Body
	if v, err := message.ParseVerify(pulled); err != nil || v.QueueOffset != 2 || int(v.Size) != len(pulled) {
		t.Errorf("pulled %d bytes from offset %d, error %v", len(pulled), v.QueueOffset, err)
	}
	sizes := map[string]float64{}
	for name, n := range i.metrics() {
		if _, bound, ok := strings.Cut(name, `topic="T",le="`); ok && strings.HasPrefix(name, "rocketmq_message_size") {
			sizes[strings.TrimSuffix(bound, `"}`)] = n
		}
	}
	assert.Equal(t, sizes["1024"], 3, sizes)
	assert.Equal(t, sizes["4096"], 4, sizes)
}
