package replay

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/wire"
)

// brokerFrame is a line of the recording between RocketMQ's proxy and its broker.
type brokerFrame struct {
	Ms, Opaque, Code int
	From, Kind       string
	Remark, Body     string
	Ext              map[string]string
	Records          []record
}

type record struct {
	Topic, Body    string
	QueueID        int
	QueueOffset    int64
	LogOffset      int64
	ReconsumeTimes int32
	Properties     map[string]string
}

const popLite = 200070

// brokerPlayer sends our broker what RocketMQ's proxy has sent its own.
type brokerPlayer struct {
	*differences
	t    *testing.T
	conn *wire.Conn
	ours map[string]string // pop times and log offsets, by the recorded ones
}

func replayLiteBroker(t *testing.T, observed *differences) {
	f := liteFixture()
	mq, frames := f.start(t), readLines[brokerFrame](t, "lite-proxy-to-broker")
	p := &brokerPlayer{observed, t, wire.Dial(t, mq.BrokerAddr()), make(map[string]string)}
	responses, waiting := make(map[int]*brokerFrame), make(map[int]*brokerFrame)
	for _, frame := range frames {
		if frame.Kind == "response" {
			responses[frame.Opaque] = frame
		}
	}
	start := mq.Now()
	for _, frame := range frames {
		if ahead := start.Add(time.Duration(frame.Ms) * time.Millisecond).Sub(mq.Now()); ahead > 0 {
			mq.AdvanceWithoutWaiting(ahead)
		}
		switch {
		case frame.From == "proxy" && responses[frame.Opaque] != nil:
			// A pop that finds nothing runs again after each send, and at the time of its response.
			if got := p.call(frame); frame.Code == popLite && len(got.Body) == 0 {
				waiting[frame.Opaque] = frame
			} else {
				p.judge(frame, responses[frame.Opaque], got)
			}
			if frame.Code == wire.SendMessageV2 {
				p.wake(waiting, responses)
			}
		case frame.Kind == "response" && waiting[frame.Opaque] != nil:
			p.judge(waiting[frame.Opaque], frame, p.call(waiting[frame.Opaque]))
			delete(waiting, frame.Opaque)
		case frame.From == "broker" && frame.Kind == "request":
			p.judgeNotice(frame)
		}
	}
}

func (p *brokerPlayer) wake(waiting, responses map[int]*brokerFrame) {
	for opaque, pop := range waiting {
		if got := p.call(pop); len(got.Body) > 0 {
			p.judge(pop, responses[opaque], got)
			delete(waiting, opaque)
		}
	}
}

func (p *brokerPlayer) call(request *brokerFrame) *wire.Frame {
	ext := maps.Clone(request.Ext)
	if request.Code == popLite {
		ext["bornTime"], ext["pollTime"] = "0", "0"
	}
	if request.Code == wire.ConsumerSendMsgBack {
		ext["offset"] = p.ours[ext["offset"]]
	}
	if handle := strings.Fields(ext["extraInfo"]); len(handle) > logOffsetField && p.ours[handle[1]] != "" {
		handle[1], handle[logOffsetField] = p.ours[handle[1]], p.ours[handle[logOffsetField]]
		ext["extraInfo"] = strings.Join(handle, " ")
	}
	return p.conn.Call(p.t, request.Code, ext, []byte(request.Body))
}

func (p *brokerPlayer) judge(request, recorded *brokerFrame, got *wire.Frame) {
	messages := require.Value(wire.Messages(got.Body))(p.t)
	ours := &brokerFrame{Code: got.Code, Remark: got.Remark, Ext: got.Ext}
	for _, m := range messages {
		ours.Records = append(ours.Records, record{m.Topic, string(m.Body), m.QueueID, m.QueueOffset, m.CommitLogOffset, m.ReconsumeTimes, m.Properties})
		for _, r := range recorded.Records {
			if r.Properties["UNIQ_KEY"] == m.Properties["UNIQ_KEY"] {
				p.ours[strconv.FormatInt(r.LogOffset, 10)] = strconv.FormatInt(m.CommitLogOffset, 10)
				p.ours[recorded.Ext["popTime"]] = got.Ext["popTime"]
			}
		}
	}
	label := fmt.Sprint("broker ", request.Code)
	if request.Ext["extraInfo"] != "" && request.Ext["liteTopic"] == "" {
		label += " without liteTopic"
	}
	p.compare(label, recorded.fields(), ours.fields())
}

func (p *brokerPlayer) judgeNotice(recorded *brokerFrame) {
	got := await.Receive(p.t, fmt.Sprint("the request ", recorded.Code), p.conn.Requests())
	p.compare("broker's notice", recorded.fields(), (&brokerFrame{Code: got.Code, Ext: got.Ext}).fields())
}

// fields masks times and positions in the log. The lite topics of one pop come in any order.
func (f *brokerFrame) fields() fields {
	all := fields{"status": strconv.Itoa(f.Code), "remark": f.Remark}
	for name, value := range f.Ext {
		if name == "popTime" || name == "msgId" || (name == "invisibleTime" && f.Ext["popTime"] != "" && value != "60000") {
			value = "<set>"
		}
		all[name] = value
	}
	for _, r := range f.Records {
		at := "record " + r.Body + " "
		all[at+"place"] = fmt.Sprint(r.Topic, r.QueueID, r.QueueOffset, r.ReconsumeTimes)
		for name, value := range r.Properties {
			all[at+name] = value
		}
	}
	return all
}
