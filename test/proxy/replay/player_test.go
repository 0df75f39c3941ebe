package replay

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/proxy/bare"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

// patience bounds every call. Only a failing test reaches it.
var patience = await.Scaled(3 * time.Minute)

// player replays one recording.
type player struct {
	*fixture
	*differences
	translator
	t    *testing.T
	addr string

	conns      map[int]*grpc.ClientConn
	streams    map[int]*stream        // of telemetry, by call
	deliveries map[string]*v2.Message // recorded, by messageKey
	background sync.WaitGroup
}

func (f *fixture) replay(t *testing.T, observed *differences) {
	events, calls := f.readRecording(t)
	mq := f.start(t)
	p := newPlayer(t, f, mq, calls)
	p.differences = observed
	defer p.background.Wait()
	start := mq.Now()
	for _, e := range events {
		if ahead := start.Add(time.Duration(e.Ms) * time.Millisecond).Sub(mq.Now()); ahead > 0 {
			mq.AdvanceWithoutWaiting(ahead)
		}
		switch c := calls[e.Call]; {
		case c.RPC == "Telemetry":
			p.telemetry(c, e)
		case c.RPC == "ReceiveMessage":
			// A poll runs at the time of its response, when its messages were visible.
			if len(c.responses) > 0 && e.message == c.responses[0] || len(c.responses) == 0 && e == c.end {
				p.receive(c)
			}
		case e == c.event:
			got, err := p.invoke(c, p.translate(c.request))
			p.learn(c.responses, got)
			p.judge(c, got, err)
		}
	}
	t.Logf("%d calls", len(calls))
}

func newPlayer(t *testing.T, f *fixture, mq *wheelmqtest.Broker, calls map[int]*call) *player {
	p := &player{
		fixture: f, t: t, addr: mq.GRPCAddr(), translator: newTranslator(),
		conns: map[int]*grpc.ClientConn{}, streams: map[int]*stream{}, deliveries: map[string]*v2.Message{},
	}
	for _, n := range slices.Sorted(maps.Keys(calls)) {
		c := calls[n]
		if p.conns[c.Conn] == nil {
			p.conns[c.Conn] = bare.Dial(t, p.addr).Conn
		}
		for _, m := range messagesOf(c.responses...) {
			p.deliveries[p.messageKey(m)] = m
		}
		if f.leftovers != "" && strings.HasPrefix(c.Step, f.leftovers) {
			// Enough copies to fill the largest recorded batch.
			bare.New(t, p.conns[c.Conn]).MustSend(slices.Repeat(messagesOf(c.request), 4)...)
		}
	}
	return p
}

// stream is a running call.
type stream struct {
	grpc.ClientStream
	cancel context.CancelFunc
	checks []proto.Message // transaction checks that came before their recorded time
}

func (p *player) open(c *call) (*stream, error) {
	md := metadata.New(c.Headers)
	maps.DeleteFunc(md, func(key string, _ []string) bool { return !strings.HasPrefix(key, "x-mq-") && key != "authorization" })
	parent := metadata.NewOutgoingContext(p.t.Context(), md)
	s := new(stream)
	var ctx context.Context
	// Only polls depend on their deadline, or on having none.
	if c.RPC == "ReceiveMessage" && c.TimeoutMs > 0 {
		ctx, s.cancel = context.WithTimeout(parent, time.Duration(c.TimeoutMs)*time.Millisecond)
	} else {
		ctx, s.cancel = context.WithCancel(parent)
		time.AfterFunc(patience, s.cancel)
	}
	var err error
	s.ClientStream, err = p.conns[c.Conn].NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true},
		fmt.Sprintf("/%s/%s", c.method.Parent().FullName(), c.RPC))
	return s, err
}

// invoke sends one request and returns all responses and the end of the call, io.EOF for OK.
func (p *player) invoke(c *call, request proto.Message) (responses []proto.Message, err error) {
	s, err := p.open(c)
	if err != nil {
		return nil, err
	}
	defer s.cancel()
	// RecvMsg reports the errors of these two.
	_, _ = s.SendMsg(request), s.CloseSend()
	for {
		m := newMessage(c.method.Output())
		if err := s.RecvMsg(m); err != nil {
			return responses, err
		}
		responses = append(responses, m)
	}
}

func (p *player) label(c *call) string {
	if p.official {
		return c.RPC
	}
	return fmt.Sprintf("%s %q", c.RPC, c.Step)
}

func recordedEnd(e *event) fields {
	if e.End == "OK" {
		return fields{}
	}
	return fields{"grpc.code": e.End, "grpc.message": e.Text}
}

func actualEnd(err error) fields {
	if err == io.EOF {
		return fields{}
	}
	return recordedEnd(&event{End: status.Code(err).String(), Text: status.Convert(err).Message()})
}

// judge compares a call's end, its responses other than users' messages, and the order of all.
func (p *player) judge(c *call, got []proto.Message, err error) {
	describe := func(f fields, responses []proto.Message) fields {
		for _, r := range responses {
			switch frame, _ := r.(*v2.ReceiveMessageResponse); {
			case messagesOf(r) != nil:
				f["frames"] += "M"
				continue
			case frame.GetDeliveryTimestamp() != nil:
				f["frames"] += "T"
			default:
				f["frames"] += "S"
			}
			maps.Copy(f, flatten(r))
		}
		return f
	}
	label, want, actual := p.label(c), describe(recordedEnd(c.end), c.responses), describe(actualEnd(err), got)
	if p.official && want.outcome() != actual.outcome() {
		label += fmt.Sprintf(", call %d of %s", c.Call, p.name)
	}
	for path, value := range actual {
		if want[path] == "" && strings.HasSuffix(p.addr, ":"+value) {
			actual[path] = "<port>"
		}
	}
	p.compare(label, want, actual)
}

func (p *player) receive(c *call) {
	request := proto.CloneOf(c.request.(*v2.ReceiveMessageRequest))
	want := messagesOf(c.responses...)
	if want == nil && slices.Contains(p.idle, request.MessageQueue.Topic.Name) {
		p.background.Go(func() {
			got, err := p.invoke(c, request)
			p.judge(c, got, err)
		})
		return
	}
	if p.official && want != nil && want[0].SystemProperties.GetDeliveryAttempt() > 1 {
		// RocketMQ revives messages in sweeps, which split the retries over polls by chance.
		request.BatchSize = int32(len(want))
	}
	var got []proto.Message
	var err error
	suite.Eventually(p.t, patience, "the early message", func() bool {
		got, err = p.invoke(c, request)
		return c.Call != p.early || messagesOf(got...) != nil
	})
	// A poll that its client cancelled only shows that there was no message.
	if c.end.End != "Canceled" || err != io.EOF || messagesOf(got...) != nil {
		p.judge(c, got, err)
	}
	p.learn(c.responses, got)
	for _, m := range messagesOf(got...) {
		p.judgeMessage(m)
	}
}

func (p *player) messageKey(m *v2.Message) string {
	key := m.Topic.Name + " " + m.SystemProperties.MessageId
	if p.leftovers == "" {
		key += fmt.Sprint(" attempt ", m.SystemProperties.GetDeliveryAttempt())
	}
	return key
}

// judgeMessage compares a received message with its recorded delivery, in whichever poll that was.
func (p *player) judgeMessage(m *v2.Message) {
	recorded := p.deliveries[p.messageKey(m)]
	if recorded == nil {
		if p.leftovers == "" {
			p.note("message "+p.messageKey(m), "not delivered", "delivered")
		}
		return
	}
	if p.complete != nil {
		p.liteHandles[recorded.SystemProperties.GetReceiptHandle()] = m.SystemProperties.GetReceiptHandle()
	}
	want, got := flatten(recorded), flatten(p.restoreTimes(m))
	if p.leftovers != "" {
		for _, path := range []string{"system_properties.delivery_attempt", "system_properties.born_timestamp"} {
			got[path] = want[path]
		}
	}
	p.compare("message", want, got)
}

// telemetry replays one event of a telemetry stream.
func (p *player) telemetry(c *call, e *event) {
	s := p.streams[e.Call]
	switch {
	case e == c.event:
		opened := require.Value(p.open(c))(p.t)
		p.streams[e.Call] = opened
		if p.complete != nil && e.Call == evictedStream {
			announceEvicted(p.t, opened)
		}
	case e.From == "client" && e.message != nil:
		_ = s.SendMsg(e.message) // the next RecvMsg reports an error
	case e.End == "half-close":
		_ = s.CloseSend()
	case e.message != nil:
		want := flatten(e.message)
		if path := "settings.subscription.long_polling_timeout"; p.idle == nil && want[path] != "" {
			want[path] = "0.200s" // as the fixture has configured it
		}
		p.compare(p.label(c), want, s.next(isCheck(e.message)))
	case e == c.end:
		if e.End != "Canceled" {
			p.compare(p.label(c), recordedEnd(e), s.next(false))
		}
		s.cancel()
	}
}

func isCheck(m proto.Message) bool {
	return m.(*v2.TelemetryCommand).GetRecoverOrphanedTransactionCommand() != nil
}

// next returns the stream's next transaction check or its next other command, or else its end.
func (s *stream) next(check bool) fields {
	for !check || len(s.checks) == 0 {
		command := new(v2.TelemetryCommand)
		if err := s.RecvMsg(command); err != nil {
			return actualEnd(err)
		}
		if !isCheck(command) {
			return flatten(command)
		}
		s.checks = append(s.checks, command)
	}
	first := s.checks[0]
	s.checks = s.checks[1:]
	return flatten(first)
}
