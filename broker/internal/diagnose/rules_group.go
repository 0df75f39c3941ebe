package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/broker/internal/diagnose/outcome"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

// A groupSample is all that the rules know about a consumer group.
type groupSample struct {
	name   string
	config *subscription.Config
	pace   *remoting.GroupPace // nil without a pause or a rate limit
	nowMs  int64

	reading     history.Reading
	standing    history.Standing
	stalls      stalls
	jobs        jobHistory
	throttled   bool // its rate limit has withheld messages in the last minute
	handingOver bool // queue locks are moving between its members
	returning   bool // its members may still be reconnecting to this master

	// backlog measures the topic in which the group lags most. It reads queues, so only a group that is behind pays for it.
	backlog func() *backlog
}

func (g *groupSample) isLane() bool { return lane.Of(g.config.Attributes).Base != "" }

func (g *groupSample) atFirstJobs() bool {
	return g.jobs.untried(limitsOf(g.config)) && !slices.ContainsFunc(g.stalls, func(q stall) bool { return q.afterSkip || q.skipped })
}

// justGivenOldMessages reports whether the lag has jumped so recently that its trend says nothing about the members' speed. After an
// offset reset, or when hidden queues return, the messages are older than the lag.
func (g *groupSample) justGivenOldMessages() bool {
	span := history.BehindMs + g.reading.PatienceMs // SinceMs lies one span before the jump, and a trend covers up to two
	return g.reading.OldestMs < g.standing.SinceMs && g.nowMs-g.standing.SinceMs < 3*span
}

var groupRules = []func(*groupSample) []finding.Finding{missingCommits, firstJobs, blockedQueues, pauses, lagging}

func (g *groupSample) findings() (list []finding.Finding) {
	for _, rule := range groupRules {
		for _, f := range rule(g) {
			list = append(list, f.About(g.name, f.Topic))
		}
	}
	return list
}

func pauses(g *groupSample) (list []finding.Finding) {
	group, word := g.name, plaintext.ShellWord(g.name)
	if !g.config.ConsumeEnable {
		list = append(list, finding.Paused.Found(fmt.Sprintf("consumer group %s is disabled, so its consumers receive no messages", group),
			"run wheelmq groups set "+word+" --consume"))
	}
	if g.pace == nil {
		return list
	}
	if g.pace.Paused != nil {
		list = append(list, finding.Paused.Found(fmt.Sprintf("consumer group %s is %s, so its consumers receive no messages", group, g.pace.Paused.Text()),
			"run wheelmq groups resume "+word))
	}
	for _, m := range g.pace.PausedMembers {
		member := plaintext.ShellWord(m.ClientID)
		list = append(list, finding.MemberPaused.Found(fmt.Sprintf("the member %s of %s is %s, so it receives no messages", member, group, m.Text()),
			"run wheelmq groups resume "+word+" --member "+member))
	}
	return list
}

// lagging says why a group has left messages waiting for a minute, unless the group is catching up.
func lagging(g *groupSample) []finding.Finding {
	if g.isLane() { // the lag of a lane includes the messages of others
		return nil
	}
	group, word := g.name, plaintext.ShellWord(g.name)
	var f finding.Finding
	switch outlook, _ := g.standing.Outlook(g.reading.Lag); {
	case outlook == history.KeepsUp, outlook == history.Paused, !g.reading.Owes, g.returning:
		return nil
	case g.handingOver && outlook != history.StandsStill && g.nowMs-g.standing.SinceMs < outcome.HandoverMs:
		return nil
	case outlook == history.NoConsumer && subscription.ExpectedOffline(g.config):
		return nil
	case outlook == history.NoConsumer:
		f = finding.NoConsumer.Found(fmt.Sprintf("consumer group %s has no consumers, and messages are accumulating", group),
			"start a consumer; if the group runs only intermittently, run wheelmq groups set "+word+" --set expected.offline=true")
	case g.throttled:
		f = finding.Limited.Found(fmt.Sprintf("max.receive.tps is throttling consumer group %s", group),
			"to remove the limit, run wheelmq groups set "+word+" --unset max.receive.tps")
	case g.atFirstJobs():
		return nil
	case outlook == history.StandsStill:
		still := time.Duration(g.standing.StandsStillMs()) * time.Millisecond
		f = finding.StandsStill.Found(fmt.Sprintf("consumer group %s is connected, but has consumed nothing for %v", group, still),
			"restart its members; wheelmq lag "+word+" shows who owns each queue")
		if g.jobs.busy {
			f.Cure = declareJobs(group, still.Milliseconds()) + "; otherwise " + f.Cure
		}
		if i := slices.IndexFunc(g.stalls, func(q stall) bool { return q.suspect() }); i >= 0 {
			f.Cure += "; if the same message blocks a queue again, " + g.stalls[i].skipAdvice()
		}
	case outlook == history.CatchesUp, outlook == history.Unknown && g.reading.PatienceMs > 0:
		return nil
	case outlook == history.Unknown && subscription.ExpectedOffline(g.config): // it has just started on its backlog
		return nil
	case g.handingOver:
		f = finding.FallsBehind.Found(
			fmt.Sprintf("consumer group %s is behind, and its queue locks are moving between members, which pauses ordered consumption", group),
			"after a deploy, check again in two minutes; otherwise look for members that keep restarting or compete for the same queues")
	case g.justGivenOldMessages():
		return nil
	default:
		overlap := g.overlapAdvice()
		if cause, found := explainBacklog(g.backlog(), overlap); found {
			return []finding.Finding{cause}
		}
		f = finding.FallsBehind.Found(fmt.Sprintf("consumer group %s is more than a minute behind, and shows no sign of catching up", group),
			"add members, or make them faster; wheelmq lag "+word+" shows who owns each queue")
		f.Cure += overlap
	}
	return []finding.Finding{f.Counting(g.reading.Lag)}
}

// overlapAdvice returns a clause that advises to declare long jobs if the members hold all of the lag, and otherwise "". Overlapping
// jobs that have grown longer look just like that, and they never stop the offset for long enough to be measured.
func (g *groupSample) overlapAdvice() string {
	if !g.jobs.holdAll {
		return ""
	}
	return "; " + declareJobs(g.name, g.nowMs-g.reading.OldestMs)
}
