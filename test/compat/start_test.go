package compat

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// A new group starts at the end of an old queue and stops before it commits. When it returns, even after a restart
// of the broker, it consumes what was sent in between.
func TestGroupThatNeverCommitted_ResumesWhereItPulled(t *testing.T) {
	t.Parallel()
	l, history := newLabWithExpiredHead(t)
	fromLast := consumer.WithConsumeFromWhere(consumer.ConsumeFromLastOffset)
	first := l.consume(t, fromLast)
	l.awaitPull(t, history)
	first.close(t) // commits -1, its value for "no offset"
	suite.Eventually(t, limit, "the member has left", func() bool { return l.members(t) == 0 })

	l.server.Restart()
	l.rewire(t)
	l.wire.MustSend(t, wire.Send{Topic: l.topic, Body: []byte("between")})
	l.settle(t, history+1)
	second := l.consume(t, fromLast, consumer.WithConsumerOrder(true))
	l.awaitPull(t, history+1)
	l.wire.MustSend(t, wire.Send{Topic: l.topic, Body: []byte("after")})
	suite.Eventually(t, limit, "the last message arrives", func() bool { return second.counts()["after"] > 0 })
	got := fmt.Sprint(second.counts())
	suite.Differs(t, "compat/resume-at-first-pull", got == "map[after:1 between:1]", got)
}

// newLabWithExpiredHead fills a queue and has its first log file deleted, so that new groups no longer start at 0.
func newLabWithExpiredHead(t *testing.T) (l *lab, sent int) {
	t.Helper()
	const deleteExpiredCommitLog, getMinOffset, messages = 329, 31, 150
	conf := map[string]string{"maxMessageSize": "2048", "mappedFileSizeCommitLog": "131072", "flushCommitLogThoroughInterval": "50"}
	if peer.TargetKind() == peer.Real {
		conf["fileReservedTime"] = "0"
		l = newLabOn(t, peer.StartTarget(t, conf), 1)
	} else {
		l = newLabOn(t, peer.StartVirtual(t, peer.HomeDir(t), conf), 1)
	}
	padding := wire.Properties("padding", strings.Repeat("x", 1024))
	for range messages {
		l.wire.MustSend(t, wire.Send{Topic: l.topic, Body: []byte("history"), Properties: padding})
	}
	if l.server.Kind == peer.Ours {
		l.server.Advance(t, 100*time.Hour)
	}
	suite.Eventually(t, limit, "the head of the queue is deleted", func() bool {
		l.wire.Call(t, deleteExpiredCommitLog, nil, nil)
		return l.wire.Call(t, getMinOffset, map[string]string{"topic": l.topic, "queueId": "0"}, nil).Int64(t, "offset") > 0
	})
	return l, messages
}

// awaitPull waits until the group pulls at an offset.
func (l *lab) awaitPull(t *testing.T, offset int) {
	t.Helper()
	if l.server.Kind == peer.Real {
		// The real broker is expected to miss the message; the pause only gives it a fair chance.
		time.Sleep(5 * time.Second)
		return
	}
	suite.Eventually(t, limit, "the group pulls", func() bool {
		stats := l.wire.Call(t, wire.GetConsumeStats, map[string]string{"consumerGroup": l.group, "topic": l.topic}, nil)
		return bytes.Contains(stats.Body, fmt.Appendf(nil, `"pullOffset":%d`, offset))
	})
}
