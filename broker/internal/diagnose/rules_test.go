package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/diagnose/clientcheck"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

const minuteMs = 60_000

// behind returns a connected group that has finished messages before, and whose lag of 100 is growing.
func behind() *groupSample {
	return &groupSample{
		name: "G", config: new(remoting.DefaultSubscriptionGroupConfig("G")), nowMs: 100 * minuteMs,
		reading:  history.Reading{Lag: 100, Owes: true, Connected: true},
		standing: history.Standing{SinceMs: 90 * minuteMs, Growth: new(1.0), Connected: true},
		jobs:     jobHistory{known: true, busy: true},
		backlog:  func() *backlog { return nil },
	}
}

func stallIn(queueID int32) stall {
	return stall{
		Key: pop.Key{Group: "G", Topic: "T", QueueID: queueID}, holder: holder{clientID: "host@1", from: 7},
		broker: "a", messageID: "ID", ms: 3 * minuteMs, pulled: 10, queueEnd: 50,
	}
}

func standStill(g *groupSample) {
	g.standing.Stillness = history.Stillness{QuietMs: 3 * minuteMs, OwingMs: 3 * minuteMs}
}

// describe returns what doctor would list.
func describe(list ...finding.Finding) string {
	var lines []string
	for _, f := range finding.Arrange(list) {
		lines = append(lines, fmt.Sprintf("%s %s: %s -> %s", f.Severity, f.Kind, f.Text(), f.Cure))
	}
	return strings.Join(lines, "\n")
}

func TestGroupRules(t *testing.T) {
	const skip = "wheelmq groups skip G T 0 7 --broker a"
	for name, c := range map[string]struct {
		change      func(*groupSample)
		says, avoid string // says is "" if nothing is reported
	}{
		"keeps up":                       {change: func(g *groupSample) { g.standing.SinceMs = 0 }},
		"catches up":                     {change: func(g *groupSample) { g.standing.Growth = new(-1.0) }},
		"is slow":                        {change: func(*groupSample) {}, says: "warning falls-behind: consumer group G is more than a minute behind"},
		"is offline":                     {change: func(g *groupSample) { g.standing.Connected, g.standing.QuietMs = false, 1 }, says: "warning no-consumer"},
		"is throttled":                   {change: func(g *groupSample) { g.throttled = true }, says: "note limited"},
		"has long jobs and no trend yet": {change: func(g *groupSample) { g.standing.Growth, g.reading.PatienceMs = nil, 6*minuteMs }},
		"has just been given old messages": {
			change: func(g *groupSample) { g.reading.OldestMs, g.standing.SinceMs = minuteMs, 98*minuteMs },
		},
		"was given old messages two minutes ago": {
			change: func(g *groupSample) { g.reading.OldestMs, g.standing.SinceMs = minuteMs, 97*minuteMs },
			says:   "warning falls-behind",
		},
		"has just fallen behind": {
			change: func(g *groupSample) { g.reading.OldestMs, g.standing.SinceMs = 99*minuteMs, 99*minuteMs },
			says:   "warning falls-behind",
		},
		"its members hold all of the lag": {
			change: func(g *groupSample) { g.jobs.holdAll = true },
			says:   "shows who owns each queue; if its jobs can take this long",
		},
		"one queue is blocked": {
			change: func(g *groupSample) { g.stalls = stalls{stallIn(0)} },
			says: "host@1 has not finished message ID at offset 7 for 3 minutes -> if its jobs can take this long, " +
				"run wheelmq groups set G --set expected.job.time=10m; otherwise fix the consumer",
			avoid: "falls-behind",
		},
		"two queues are blocked": {
			change: func(g *groupSample) { g.stalls = stalls{stallIn(0), stallIn(1)} },
			says:   "restart it; if the same message blocks a queue again, fix the consumer",
		},
		"all queues are blocked": {
			change: func(g *groupSample) { g.stalls = stalls{stallIn(0), stallIn(1)}; standStill(g) },
			says:   "otherwise restart its members", avoid: "queue-blocked",
		},
		"the member is still at a skipped message": {
			change: func(g *groupSample) { g.stalls = stalls{stallIn(0)}; g.stalls[0].skipped = true },
			says:   "-> restart that consumer", avoid: skip,
		},
		"a pull consumer reads on": {
			change: func(g *groupSample) {
				g.stalls = stalls{stallIn(0)}
				g.stalls[0].pullConsumer, g.stalls[0].pulled = true, 50
			},
			says: "--set expected.uncommitted=true", avoid: skip,
		},
		"a pull consumer stops at one batch": {
			change: func(g *groupSample) { g.stalls = stalls{stallIn(0)}; g.stalls[0].pullConsumer = true },
			says:   skip,
		},
		"its first job has run for a minute": {change: func(g *groupSample) { g.jobs = jobHistory{busy: true, quietMs: minuteMs} }},
		"its first job has run for three minutes": {
			change: func(g *groupSample) {
				g.jobs, g.stalls = jobHistory{busy: true, quietMs: 3 * minuteMs}, stalls{stallIn(0)}
				standStill(g)
			},
			says: "note stands-still: consumer group G has been processing its first messages for 3 minutes", avoid: skip,
		},
		"its first job has outlasted its timeout": {
			change: func(g *groupSample) {
				g.jobs, g.stalls = jobHistory{busy: true, quietMs: defaultTimeoutMs}, stalls{stallIn(0)}
			},
			says: "warning queue-blocked",
		},
		"it is connected, but has received nothing": {
			change: func(g *groupSample) { g.jobs = jobHistory{}; standStill(g) },
			says:   "warning stands-still", avoid: "expected.job.time",
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := behind()
			c.change(g)
			got := describe(g.findings()...)
			assert.Contains(t, got, c.says)
			assert.Equal(t, got == "", c.says == "", got)
			assert.False(t, c.avoid != "" && strings.Contains(got, c.avoid), got)
		})
	}
}

func TestBacklogRules(t *testing.T) {
	a, b := &client.Settings{ConsumeType: client.ConsumePassively}, &client.Settings{ConsumeType: client.ConsumePassively}
	one := clientcheck.Allocation{Owners: []*client.Settings{a, a}, Members: 1}
	members := func(n, queues int) clientcheck.Allocation {
		return clientcheck.Allocation{Owners: []*client.Settings{a, b}, Members: n, TopicQueues: queues, TopicBrokers: 1}
	}
	buffered, idle := backlogQueue{lag: 100, inFlight: 100, arrivals: 100}, backlogQueue{arrivals: 100}
	held := buffered
	held.heldMs = 40_000
	for name, c := range map[string]struct {
		backlog
		says string
	}{
		"slow listeners": {backlog{Allocation: one, queues: []backlogQueue{buffered, buffered}}, "its listeners are too slow"},
		"slow pulls":     {backlog{Allocation: one, queues: []backlogQueue{{lag: 100, arrivals: 100}, {lag: 100, arrivals: 100}}}, "pulls too slowly"},
		"a hot queue":    {backlog{Allocation: one, queues: []backlogQueue{{arrivals: 5}, buffered}}, "queue 1 of T receives far more"},
		"a slow member":  {backlog{Allocation: members(2, 4), queues: []backlogQueue{buffered, idle}}, "one member of consumer group G"},
		"a hung listener is not called slow": {
			backlog{Allocation: one, queues: []backlogQueue{idle, held}}, "is behind in T, and its offset in queue 1 has stopped moving (100 messages)",
		},
		"nor is its member": {backlog{Allocation: members(2, 4), queues: []backlogQueue{held, idle}}, "queue 0 has stopped moving"},
		"a pause that is usual for the group": {
			backlog{Allocation: one, queues: []backlogQueue{held, held}, patienceMs: minuteMs}, "its listeners are too slow",
		},
		"a member for each queue":  {backlog{Allocation: members(2, 2), queues: []backlogQueue{buffered, buffered}}, "has a member for each of the 2 queues"},
		"more members than queues": {backlog{Allocation: members(3, 2), queues: []backlogQueue{buffered, buffered}}, "additional members are idle"},
		"too little lag to tell":   {backlog{Allocation: one, queues: []backlogQueue{{lag: 3, inFlight: 3, arrivals: 3}, idle}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c.group, c.topic = "G", "T"
			f, found := explainBacklog(&c.backlog, "; "+declareJobs("G", minuteMs))
			assert.Equal(t, strings.Count(f.Cure, "expected.job.time") == 1, f.Kind == finding.FallsBehind && name != "slow pulls", f.Cure)
			assert.Equal(t, found, c.says != "")
			assert.Contains(t, f.Text(), c.says)
		})
	}
}
