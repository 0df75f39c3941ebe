package outcome

import (
	"fmt"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

const (
	// A group is reported if largeSharePercent of its outcomes are bad, and they concern at least fewMessages.
	largeSharePercent = 20
	fewMessages       = 5
	// A group has recovered after recoveryMs without a failure, if it has consumed recoveryMessages or has nothing left to retry.
	recoveryMs       = 30_000
	recoveryMessages = 10
	// ManyUnacked exceeds the thread pool of a typical consumer, whose tasks may legitimately take longer than unackedMs.
	ManyUnacked = 50
	unackedMs   = 2 * minuteMs
	// expiredMs is how long a finding outlasts the last expired message.
	expiredMs = 5 * minuteMs
)

func isLargeShare(bad, good int64) bool {
	return bad >= fewMessages && 100*bad >= largeSharePercent*(bad+good)
}

// roundedPercent is coarse, so that the findings of several brokers can be merged.
func roundedPercent(bad, good int64) string { return fmt.Sprintf("%d%%", (100*bad/(bad+good)+5)/10*10) }

// checkFailures reports messages that accumulate in flight or in retries.
func (c check) checkFailures() {
	t, now := c.trend, c.now
	retrying := now.Retrying + now.sharedRetries
	recent := t.recent.sum()
	since, failedMs := t.recent.after(func(t tally) bool { return t.failed > 0 })
	recovered := c.nowMs-failedMs >= recoveryMs && (since.sum().consumed >= recoveryMessages || retrying+now.unacked == 0)
	if recovered && isLargeShare(recent.failed, recent.consumed) {
		t.recent, recent = since, since.sum() // otherwise, the next stray failure would bring the finding back
	}
	// The retries of one poison message can be most deliveries of a quiet topic.
	widespread := max(recent.firstFailed, now.Retrying+min(now.firstFailed, now.InFlight)) >= fewMessages || now.Consumed == 0
	// Nothing accumulates while a minority of messages is returned once and then succeeds.
	transient := recent.failed == recent.firstFailed && recent.timedOut == 0 && recent.failed < recent.consumed && 2*retrying < recent.failed
	fails := t.failing.lasts(c.group.active() && widespread && !transient && isLargeShare(recent.failed, recent.consumed), c.nowMs, minuteMs)
	stuck := t.unacked.lasts(c.group.active() && now.unacked > 0 && now.Consumed == t.last.Consumed, c.nowMs, max(unackedMs, c.group.PatienceMs))
	t.hasFailed = fails || (t.hasFailed && retrying > 0 && (retrying > 2*recent.firstFailed || isLargeShare(recent.failed, recent.consumed)))
	if fails {
		collect.Put(&c.failing, pair{c.group.Name, now.Topic}, true)
	}

	group, word := c.group.Name, plaintext.ShellWord(c.group.Name)
	switch {
	case fails && 2*recent.timedOut > recent.failed:
		c.report(finding.Unacknowledged.Found(
			fmt.Sprintf("consumer group %s is not acknowledging about %s of its messages from %s within the invisible time, so they are redelivered",
				group, roundedPercent(recent.failed, recent.consumed), now.Topic),
			"check the consumer's log for errors, acknowledge every message, and set an invisible time that exceeds the processing time"+
				"; if this is a gRPC push consumer whose proxy has just restarted, wait until it has caught up",
		).Counting(now.InFlight+retrying), nil)
	case fails:
		c.report(finding.ConsumerFails.Found(
			fmt.Sprintf("consumer group %s is failing about %s of its deliveries from %s, and the messages wait for a retry or become dead letters",
				group, roundedPercent(recent.failed, recent.consumed), now.Topic),
			"fix the error that the consumer logs, then skip the backoff: wheelmq groups retry "+word,
		).Counting(retrying), nil)
	case stuck && now.unacked >= ManyUnacked:
		c.report(finding.Unacknowledged.Found(
			fmt.Sprintf("consumer group %s has received messages from %s, but has acknowledged none for two minutes", group, now.Topic),
			"check whether the consumer hangs, fails or omits the acknowledgment, then fix and restart it",
		).Counting(now.unacked), nil)
	case t.hasFailed && c.group.active():
		c.report(finding.RetriesWaiting.Found(
			fmt.Sprintf("messages from %s are still waiting for a retry after the earlier failures of consumer group %s", now.Topic, group),
			"if the cause is fixed, skip the backoff: wheelmq groups retry "+word,
		).Counting(retrying), nil)
	}
}

// checkExpiry reports a group that loses a large share of its messages to their time to live. They never show as lag.
func (c check) checkExpiry() {
	recent := c.trend.recent.sum()
	since, lastMs := c.trend.recent.after(func(t tally) bool { return t.expired > 0 })
	intended := c.group.Paused || c.group.Lane || (c.group.ExpectedOffline && !c.group.Connected)
	ongoing := c.nowMs-lastMs < expiredMs && (c.nowMs-lastMs < recoveryMs || since.sum().consumed < recoveryMessages)
	if c.trend.expiring.lasts(ongoing && !intended && isLargeShare(recent.expired, recent.consumed), c.nowMs, minuteMs) {
		c.report(finding.MessagesExpire.Found(
			fmt.Sprintf("about %s of the messages from %s are expiring before consumer group %s receives them",
				roundedPercent(recent.expired, recent.consumed), c.now.Topic, c.group.Name),
			"start or speed up the consumers, or raise the time to live that the producer or the topic's message.ttl sets",
		).Counting(c.now.Expired), nil)
	}
}
