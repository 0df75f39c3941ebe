package broker

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// groupFindings names the consumer groups that do not get their messages.
func (b *Broker) groupFindings() (list []finding.Finding) {
	for _, group := range b.Groups() {
		config, online := b.groups.Get(group), b.clients.Group([]byte(group))
		if config == nil {
			continue
		}
		found := b.pauseFindings(config)
		if online != nil && online.DisputedTopic() != "" {
			found = append(found, finding.SubscriptionsDiffer.Found(
				fmt.Sprintf("the members of consumer group %s subscribe to %s differently, so each misses messages", group, online.DisputedTopic()),
				"give all members the same topics and filters"))
		}
		if lane.Of(config.Attributes).Base == "" { // the lag of a lane includes the messages of others
			found = append(found, b.lagFindings(group)...)
		}
		if online != nil && !online.Broadcast() {
			found = append(found, b.duplicateFindings(group)...)
		}
		for _, f := range found {
			list = append(list, f.About(group, ""))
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

// maxDuplicatesShown limits the processes that a finding lists.
const maxDuplicatesShown = 10

func (b *Broker) duplicateFindings(group string) []finding.Finding {
	members := b.clients.Duplicates(group)
	if len(members) == 0 {
		return nil
	}
	processes := collect.Map(members[:min(len(members), maxDuplicatesShown)], func(m client.Member) string {
		return fmt.Sprintf("%s (%s)", plaintext.ShellWord(m.ClientID), m.Conn.RemoteAddr())
	})
	return []finding.Finding{finding.DuplicateClientID.Found(
		fmt.Sprintf("processes of consumer group %s have the same client ID, so they take the same queues and may consume messages twice", group),
		"give each process its own instanceName, or leave it unset",
	).Quoting(strings.Join(processes, ", "))}
}

func (b *Broker) deadLetterCure(group string) string {
	config, word := b.groups.Get(group), plaintext.ShellWord(group)
	drop := fmt.Sprintf("if they are worthless, run wheelmq topics purge %s", plaintext.ShellWord(message.PrefixDLQ+group))
	popped := slices.ContainsFunc(b.offsets.Topics(group), func(topic string) bool { return b.hasPopped(group, topic) })
	if config == nil || b.lite.Parent(group) != "" || (config.ConsumeMessageOrderly && b.popsRetries(config, popped)) {
		return drop + "; or mend the consumer, then send them to every consumer group of their topic: wheelmq dlq resend " + word + " --all --to-topic"
	}
	return drop + "; or mend the consumer, then run wheelmq dlq resend " + word + " --all"
}

func (b *Broker) pauseFindings(config *remoting.SubscriptionGroupConfig) (list []finding.Finding) {
	group, word := config.GroupName, plaintext.ShellWord(config.GroupName)
	if !config.ConsumeEnable {
		list = append(list, finding.Paused.Found(fmt.Sprintf("consumer group %s is switched off, so its consumers get no message", group),
			"run wheelmq groups set "+word+" --consume"))
	}
	pace := b.pace.Status(group)
	if pace == nil {
		return list
	}
	if pace.Paused != nil {
		list = append(list, finding.Paused.Found(fmt.Sprintf("consumer group %s is %s, so its consumers get no message", group, pace.Paused.Text()),
			"run wheelmq groups resume "+word))
	}
	for _, m := range pace.PausedMembers {
		member := plaintext.ShellWord(m.ClientID)
		list = append(list, finding.MemberPaused.Found(fmt.Sprintf("the member %s of %s is %s, so it gets no message", member, group, m.Text()),
			"run wheelmq groups resume "+word+" --member "+member))
	}
	return list
}

// lagFindings says why a group has left messages waiting for a minute, unless the group is catching up.
func (b *Broker) lagFindings(group string) []finding.Finding {
	standing, reading := b.judge(group, "")
	word := plaintext.ShellWord(group)
	var f finding.Finding
	switch outlook, _ := standing.Outlook(reading.Lag); {
	case outlook == history.KeepsUp, outlook == history.Paused, !reading.Owes:
		return nil
	case outlook == history.NoConsumer:
		f = finding.NoConsumer.Found(fmt.Sprintf("consumer group %s has no consumer, and its messages wait", group),
			"start a consumer; if nobody needs the consumer group, run wheelmq groups delete "+word)
	case b.pace.RanShort(group, history.BehindMs):
		f = finding.Limited.Found(fmt.Sprintf("max.receive.tps holds consumer group %s back", group),
			"to lift the limit, run wheelmq groups set "+word+" --unset max.receive.tps")
	case outlook == history.StandsStill:
		still := time.Duration(standing.StandsStillMs()) * time.Millisecond
		f = finding.StandsStill.Found(fmt.Sprintf("consumer group %s is connected, but has consumed nothing for %v", group, still),
			"restart its members; wheelmq lag "+word+" shows who owns each queue")
		if queues := slices.DeleteFunc(b.blocked(group), func(q finding.Blocked) bool { return q.Skipped }); len(queues) > 0 {
			f.Cure += "; if the same message blocks a queue again, " + queues[0].Cure
		}
	case outlook == history.CatchesUp:
		return nil
	default:
		f = finding.FallsBehind.Found(fmt.Sprintf("consumer group %s is more than a minute behind, and is not seen to catch up", group),
			"add members, or make them faster; wheelmq lag "+word+" shows who owns each queue")
	}
	return []finding.Finding{f.Counting(reading.Lag)}
}
