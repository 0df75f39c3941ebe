package node_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// startPaced starts a server on a virtual clock, with the topic T and the group G.
func startPaced(t *testing.T, queues int, set ...string) guarded {
	t.Parallel()
	g := startGuarded(t, node.Config{Test: &node.TestConfig{Memory: true, VirtualClock: true}, EventLoops: 1}, set...)
	require.NoError(t, g.Control().CreateTopic(t.Context(), "T", queues))
	require.NoError(t, g.Control().CreateGroup(t.Context(), "G", 16))
	return g
}

func (g guarded) setGroup(assignments ...string) {
	g.t.Helper()
	values := must(attribute.ParseValues(assignments...))(g.t)
	require.NoError(g.t, g.Control().SetAttributes(g.t.Context(), control.Owner{Group: "G"}, values))
}

// fill sends n messages to the queues of T in turn.
func (g guarded) fill(n int) {
	g.t.Helper()
	for range n {
		must(g.Control().Produce(g.t.Context(), control.Produce{Topic: "T", Body: []byte("x")}))(g.t)
	}
}

func (g guarded) advance(d time.Duration) {
	g.t.Helper()
	must(g.Control().Advance(g.t.Context(), d))(g.t)
}

// groupMetric returns wheelmq_group_NAME of G, or 0.
func (g guarded) groupMetric(name string) int {
	g.t.Helper()
	status, text := ask(g.HTTPAddr(), "/metrics")
	require.Equal(g.t, status, http.StatusOK, text)
	found := regexp.MustCompile(`wheelmq_group_` + name + `\{.*consumer_group="G".*\} (\d+)`).FindStringSubmatch(text)
	if found == nil {
		return 0
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

func (g guarded) awaitHeld(polls int) {
	g.t.Helper()
	await.Until(g.t, fmt.Sprint(polls, " held polls"), func() bool { return g.groupMetric("held_polls_total") >= polls })
}

// A poller is a member of G with one connection.
type poller struct {
	t       *testing.T
	id      string
	conn    *client.Conn
	got     atomic.Int64
	answers atomic.Int64
}

func (g guarded) newPoller(id string) *poller {
	g.t.Helper()
	conn := must(client.Dialer{AccessKey: "root", Key: signature.NewKey(password)}.Dial(g.t.Context(), g.BrokerAddr()))(g.t)
	g.t.Cleanup(func() { _ = conn.Close() })
	return &poller{t: g.t, id: id, conn: conn}
}

// ask returns nil once the test or the connection has ended.
func (p *poller) ask(code int32, fields, body string) *remoting.Command {
	reply, err := p.conn.Exchange(p.t.Context(), code, extOf(fields), []byte(body))
	if err != nil {
		return nil
	}
	return reply
}

func (p *poller) join(model string) *poller {
	p.ask(remoting.HeartBeat, "", fmt.Sprintf(`{"clientID":%q,"consumerDataSet":[{"groupName":"G","consumeType":"CONSUME_PASSIVELY",`+
		`"messageModel":%q,"subscriptionDataSet":[{"topic":"T","subString":"*","expressionType":"TAG"}]}]}`, p.id, model))
	return p
}

// repeat polls until the test ends. Any answer but messages or "none" fails the test.
func (p *poller) repeat(poll func() *remoting.Command) *poller {
	var running sync.WaitGroup
	p.t.Cleanup(running.Wait)
	running.Go(func() {
		for reply := poll(); reply != nil && reply.Code != remoting.ServiceNotAvailable; reply = poll() {
			if reply.Code != remoting.Success && reply.Code != remoting.PullNotFound && reply.Code != remoting.PollingTimeout {
				p.t.Errorf("%s got code %d: %s", p.id, reply.Code, reply.Remark)
				return
			}
			p.answers.Add(1)
			p.got.Add(countRecords(reply.Body))
		}
	})
	return p
}

func countRecords(body []byte) (n int64) {
	for ; len(body) > 0; n++ {
		body = body[binary.BigEndian.Uint32(body):]
	}
	return n
}

// pull commits what it has received with its next pull. suspendMs 0 leaves the flag out.
func (p *poller) pull(code int32, queueID, suspendMs int) *poller {
	offset, flags := "0", 5
	if suspendMs > 0 {
		flags |= 2
	}
	return p.repeat(func() *remoting.Command {
		reply := p.ask(code, fmt.Sprintf("consumerGroup=G topic=T queueId=%d queueOffset=%s maxMsgNums=32 sysFlag=%d commitOffset=%[2]s "+
			"suspendTimeoutMillis=%[4]d subscription=* subVersion=0 expressionType=TAG", queueID, offset, flags, suspendMs), "")
		if reply != nil {
			offset = fieldOf(reply, "nextBeginOffset")
		}
		return reply
	})
}

func anyQueuePop(pollMs int, more string) string {
	return fmt.Sprintf("consumerGroup=G topic=T queueId=-1 maxMsgNums=32 pollTime=%d bornTime=0 %s", pollMs, more)
}

const neverAgain = "invisibleTime=86400000 initMode=0"

func (p *poller) pop(pollMs int, more string) *poller {
	return p.repeat(func() *remoting.Command { return p.ask(remoting.PopMessage, anyQueuePop(pollMs, more), "") })
}

// popInOrder acknowledges what it gets.
func (p *poller) popInOrder() *poller {
	return p.repeat(func() *remoting.Command {
		reply := p.ask(remoting.PopMessage, anyQueuePop(60_000, neverAgain+" order=true"), "")
		if reply == nil || reply.Code != remoting.Success {
			return reply
		}
		for queue := range strings.SplitSeq(fieldOf(reply, "msgOffsetInfo"), ";") {
			f := strings.Fields(queue)
			for offset := range strings.SplitSeq(f[2], ",") {
				ext := extOf(fmt.Sprintf("consumerGroup=G topic=T queueId=%s offset=%s", f[1], offset))
				ext.String("extraInfo", fmt.Sprintf("%s %s 86400000 999 0 broker-a %s %[1]s", offset, fieldOf(reply, "popTime"), f[1]))
				_, _ = p.conn.Exchange(context.WithoutCancel(p.t.Context()), remoting.AckMessage, ext, nil) // a lost one stops the pops
			}
		}
		return reply
	})
}

func sum(pollers ...*poller) (n int) {
	for _, p := range pollers {
		n += int(p.got.Load())
	}
	return n
}

// awaitGot waits until pollers have least messages, and then allows at most most.
func awaitGot(t *testing.T, least, most int, pollers ...*poller) {
	t.Helper()
	defer func() {
		if n := sum(pollers...); n < least || n > most {
			t.Errorf("got %d messages, want %d to %d", n, least, most)
		}
	}()
	await.Until(t, fmt.Sprint(least, " messages"), func() bool { return sum(pollers...) >= least })
}
