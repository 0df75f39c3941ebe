package broker

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/broker/internal/consume/outcome"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

// groupFindings names the consumer groups that do not get their messages.
func (b *Broker) groupFindings() (list []finding.Finding) {
	for _, group := range b.Groups() {
		config := b.groups.Get(group)
		if config == nil {
			continue
		}
		found := append(b.pauseFindings(config), b.clientCheck.Findings(group)...)
		if lane.Of(config.Attributes).Base == "" { // the lag of a lane includes the messages of others
			found = append(found, b.lagFindings(group)...)
		}
		for _, f := range found {
			list = append(list, f.About(group, f.Topic))
		}
		list = append(list, b.skipped.Findings(group)...)
	}
	for _, dead := range b.jobs.DeadLetterGroups() {
		if dead.Messages > 0 {
			list = append(list, finding.DeadLetters.Found(fmt.Sprintf("consumer group %s has dead letters", dead.Group),
				b.deadLetterCure(dead.Group),
			).About(dead.Group, "").Counting(dead.Messages))
		}
	}
	return list
}

func (b *Broker) deadLetterCure(group string) string {
	config, word := b.groups.Get(group), plaintext.ShellWord(group)
	popped := slices.ContainsFunc(b.offsets.Topics(group), func(topic string) bool { return b.hasPopped(group, topic) })
	if config == nil || b.lite.Parent(group) != "" || (config.ConsumeMessageOrderly && b.popsRetries(config, popped)) {
		return "fix the consumer, then send them to every consumer group of their topic: wheelmq dlq resend " + word + " --all --to-topic"
	}
	return "fix the consumer, then run wheelmq dlq resend " + word + " --all"
}

func (b *Broker) pauseFindings(config *remoting.SubscriptionGroupConfig) (list []finding.Finding) {
	group, word := config.GroupName, plaintext.ShellWord(config.GroupName)
	if !config.ConsumeEnable {
		list = append(list, finding.Paused.Found(fmt.Sprintf("consumer group %s is disabled, so its consumers receive no messages", group),
			"run wheelmq groups set "+word+" --consume"))
	}
	pace := b.pace.Status(group)
	if pace == nil {
		return list
	}
	if pace.Paused != nil {
		list = append(list, finding.Paused.Found(fmt.Sprintf("consumer group %s is %s, so its consumers receive no messages", group, pace.Paused.Text()),
			"run wheelmq groups resume "+word))
	}
	for _, m := range pace.PausedMembers {
		member := plaintext.ShellWord(m.ClientID)
		list = append(list, finding.MemberPaused.Found(fmt.Sprintf("the member %s of %s is %s, so it receives no messages", member, group, m.Text()),
			"run wheelmq groups resume "+word+" --member "+member))
	}
	return list
}

// lagFindings says why a group has left messages waiting for a minute, unless the group is catching up.
func (b *Broker) lagFindings(group string) []finding.Finding {
	standing, reading := b.judge(group, "")
	word := plaintext.ShellWord(group)
	handingOver := b.locks.HandingOver(group)
	var f finding.Finding
	switch outlook, _ := standing.Outlook(reading.Lag); {
	case outlook == history.KeepsUp, outlook == history.Paused, !reading.Owes:
		return nil
	case handingOver && outlook != history.StandsStill && b.NowMillis()-standing.SinceMs < outcome.HandoverMs:
		return nil
	case outlook == history.NoConsumer && subscription.ExpectedOffline(b.groups.Get(group)):
		return nil
	case outlook == history.NoConsumer:
		f = finding.NoConsumer.Found(fmt.Sprintf("consumer group %s has no consumers, and messages are accumulating", group),
			"start a consumer; if the group runs only intermittently, run wheelmq groups set "+word+" --set expected.offline=true")
	case b.pace.RanShort(group, history.BehindMs):
		f = finding.Limited.Found(fmt.Sprintf("max.receive.tps is throttling consumer group %s", group),
			"to remove the limit, run wheelmq groups set "+word+" --unset max.receive.tps")
	case outlook == history.StandsStill:
		still := time.Duration(standing.StandsStillMs()) * time.Millisecond
		f = finding.StandsStill.Found(fmt.Sprintf("consumer group %s is connected, but has consumed nothing for %v", group, still),
			"restart its members; wheelmq lag "+word+" shows who owns each queue")
		if queues := slices.DeleteFunc(b.blocked(group), func(q finding.Blocked) bool { return q.Skipped }); len(queues) > 0 {
			f.Cure += "; if the same message blocks a queue again, " + queues[0].Cure
		}
	case outlook == history.CatchesUp:
		return nil
	case outlook == history.Unknown && subscription.ExpectedOffline(b.groups.Get(group)): // it has just started on its backlog
		return nil
	case handingOver:
		f = finding.FallsBehind.Found(
			fmt.Sprintf("consumer group %s is behind, and its queue locks are moving between members, which pauses ordered consumption", group),
			"after a deploy, check again in two minutes; otherwise look for members that keep restarting or compete for the same queues")
	default:
		if cause, found := b.explainBacklog(group); found {
			return []finding.Finding{cause}
		}
		f = finding.FallsBehind.Found(fmt.Sprintf("consumer group %s is more than a minute behind, and shows no sign of catching up", group),
			"add members, or make them faster; wheelmq lag "+word+" shows who owns each queue")
	}
	return []finding.Finding{f.Counting(reading.Lag)}
}

// explainBacklog examines the topic in which a group lags most.
func (b *Broker) explainBacklog(group string) (f finding.Finding, found bool) {
	var worst topicReading
	b.groupMeter.readGroup(group, b.LagTopics(group), func(t topicReading) {
		if t.lag > worst.lag {
			worst = t
		}
	})
	f, found = b.clientCheck.ExplainBacklog(group, worst.topic, worst.queues)
	return f.Counting(cmp.Or(f.Messages, worst.lag)), found
}
