package web

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/disk/history"
)

type overview struct {
	figures
	Findings []finding
	Lag      int64
	Timeline *dueChart
	History  *historyCard
	Topics   []topicRow
	Groups   []groupRow
}

// A finding is something that is wrong, and what to do about it.
type finding struct {
	Severe             bool
	Text, Advice, Link string
}

// overviewRows bounds each list of the overview.
const overviewRows = 5

func loadOverview(r *request) (any, error) {
	o := &overview{Findings: healthFindings(r, "", r.opts.Health())}
	if r.view == nil {
		if !errors.Is(r.unseen, control.ErrDown) {
			r.report(r.unseen)
		}
		return o, nil
	}
	if err := o.load(r); err != nil {
		r.report(err) // the findings matter most when something fails
	}
	return o, nil
}

// figures are the sums of a broker.
type figures struct {
	In, Out            [3]float64
	Pending, NextDueMs int64
}

var (
	readFigures = operations.Define("console-figures", func(_ context.Context, t operations.Target, _ operations.None) (f figures, err error) {
		f.In, f.Out = t.Broker.Rates()
		f.NextDueMs, f.Pending = t.Broker.Due()
		return f, nil
	})
	readHealth = operations.Define("health", func(_ context.Context, t operations.Target, _ operations.None) (health.Report, error) {
		return t.Health(), nil
	})
)

func sumFigures(r *request) (figures, error) {
	parts, err := readFigures.All(r.ctx, r.view, operations.None{})
	sum := figures{NextDueMs: clock.Never}
	for _, part := range parts {
		for i := range sum.In {
			sum.In[i] += part.Output.In[i]
			sum.Out[i] += part.Output.Out[i]
		}
		sum.Pending += part.Output.Pending
		sum.NextDueMs = min(sum.NextDueMs, part.Output.NextDueMs)
	}
	return sum, err
}

func (o *overview) load(r *request) (err error) {
	reports, err := readHealth.All(r.ctx, r.view, operations.None{})
	if err != nil {
		return err
	}
	for _, report := range reports {
		if !report.IsLocal() {
			o.Findings = append(o.Findings, healthFindings(r, report.Name+": ", report.Output)...)
		}
	}
	if o.figures, err = sumFigures(r); err != nil {
		return err
	}
	groups, err := groupRows(r, groupQuery{Containing: r.Get("q")})
	if err != nil {
		return err
	}
	for _, g := range groups {
		o.Lag += g.Lag
	}
	topics, err := topicRows(r, topicQuery{Kind: admin.KindUser, Containing: r.Get("q")})
	if err != nil {
		return err
	}
	o.Topics, o.Groups = busiest(topics), firstRows(groups)
	dead, err := r.view.DeadLetterGroups(r.ctx)
	if err == nil {
		o.Timeline, err = loadDueChart(r, r.NowMs, r.NowMs+locale.Hour, "")
	}
	o.Findings = slices.Concat(o.Findings, stillFindings(r, groups), idleFindings(r, groups), deadFindings(r, dead))
	if err == nil {
		o.History, err = loadHistory(r, history.Cluster, "")
	}
	return err
}

// busiest returns the topics that the overview lists, without sorting all.
func busiest(topics []topicRow) (top []topicRow) {
	for _, t := range topics {
		at := len(top)
		for at > 0 && cmp.Or(cmp.Compare(t.Rate, top[at-1].Rate), cmp.Compare(t.Pending+t.Messages, top[at-1].Pending+top[at-1].Messages)) > 0 {
			at--
		}
		top = firstRows(slices.Insert(top, at, t))
	}
	return top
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

// healthFindings begins each text with a prefix, which names another server.
func healthFindings(r *request, prefix string, report health.Report) []finding {
	var down, degraded []finding
	parts := report.Parts
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		part, f := parts[name], cmp.Or(remedies[name], finding{Advice: "The server's log has the details"})
		if part.Restart {
			f = finding{Advice: "Remove the cause, then restart the server"}
		}
		f.Text, f.Severe = prefix+cmp.Or(r.T(f.Text), r.Server(name+": "+part.Reason)), part.State == health.Down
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
				Text:   r.T("Consumer group %s has no consumer and is behind by %s.", g.Name, g.Lag),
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
				Text:   r.T("Consumer group %s gave up on %s.", g.Group, r.T("%s message|%s messages", g.Messages)),
				Advice: "Fix the consumer, then send the dead letters back", Link: link("dead", "group", g.Group),
			})
		}
	}
	return firstRows(list)
}
