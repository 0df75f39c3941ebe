package web

import (
	"cmp"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/health"
)

type overview struct {
	Findings           []finding
	In, Out            [3]float64
	Pending, NextDueMs int64
	Lag                int64
	Timeline           *timeline
	Topics             []topicRow
	Groups             []groupRow
}

// A finding is something that is wrong, and what to do about it.
type finding struct {
	Severe             bool
	Text, Advice, Link string
}

// overviewRows bounds each list of the overview.
const overviewRows = 5

func loadOverview(r *request) (any, error) {
	o := &overview{Findings: healthFindings(r)}
	if r.broker == nil {
		return o, nil
	}
	o.In, o.Out = r.broker.Rates()
	o.NextDueMs, o.Pending = r.broker.Due()
	groups := groupRows(r)
	for _, g := range groups {
		o.Lag += g.Lag
	}
	topics := topicRows(r, admin.KindUser)
	slices.SortStableFunc(topics, func(a, b topicRow) int {
		return cmp.Or(cmp.Compare(b.Rate, a.Rate), cmp.Compare(b.Pending+b.Messages, a.Pending+a.Messages))
	})
	o.Topics, o.Groups = firstRows(topics), firstRows(groups)
	dead, err := r.control.DeadLetterGroups()
	if err == nil {
		o.Timeline, err = loadTimeline(r, r.NowMs, r.NowMs+locale.Hour, "")
	}
	if err != nil {
		r.report(err) // the findings matter most when something fails
	}
	o.Findings = slices.Concat(o.Findings, idleFindings(r, groups), deadFindings(r, dead))
	return o, nil
}

func firstRows[Row any](rows []Row) []Row { return rows[:min(len(rows), overviewRows)] }

// remedies names the screen that helps with a part of the health report.
var remedies = map[string]finding{
	"parked": {
		Text:   "Some due messages are parked, because their topics refused them.",
		Advice: "Repair the topic, then send the parked messages back", Link: "parked",
	},
	"schedule":     {Advice: "See what is overdue", Link: "delays"},
	"timers":       {Advice: "See what is overdue", Link: "delays"},
	"watchdog":     {Advice: "See what is overdue", Link: "delays"},
	"transactions": {Advice: "See the open transactions", Link: "transactions"},
	"store":        {Advice: "Check the disk and its limits", Link: "config?q=disk"},
	"replication":  {Advice: "See the replicas", Link: "replicas"},
	"controller":   {Advice: "Check the controllers", Link: "config?q=controller"},
	"registration": {Advice: "Check the name servers", Link: "config?q=namesrv"},
}

func healthFindings(r *request) []finding {
	var down, degraded []finding
	parts := r.opts.Health().Parts
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		part, f := parts[name], cmp.Or(remedies[name], finding{Advice: "The server's log has the details"})
		if part.Restart {
			f = finding{Advice: "Remove the cause, then restart the server"}
		}
		f.Text, f.Severe = cmp.Or(r.T(f.Text), name+": "+part.Reason), part.State == health.Down
		if f.Severe {
			down = append(down, f)
		} else if part.State == health.Degraded {
			degraded = append(degraded, f)
		}
	}
	return append(down, degraded...)
}

func idleFindings(r *request, groups []groupRow) (list []finding) {
	for _, g := range groups {
		if g.Lag > 0 && g.Members == 0 && g.Rate == 0 {
			list = append(list, finding{
				Text:   r.T("Group %s has no consumer and is behind by %s.", g.Name, g.Lag),
				Advice: "Start a consumer, or reset the offsets", Link: link("group", "group", g.Name),
			})
		}
	}
	return firstRows(list)
}

func deadFindings(r *request, groups []control.DeadLetterGroup) (list []finding) {
	for _, g := range groups {
		if g.Messages > 0 {
			list = append(list, finding{
				Text:   r.T("Group %s gave up on %s.", g.Group, r.T("%s message|%s messages", g.Messages)),
				Advice: "Fix the consumer, then send the dead letters back", Link: link("dead", "group", g.Group),
			})
		}
	}
	return firstRows(list)
}
