package web

import (
	"cmp"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/message"
)

type groupRow struct {
	Name          string
	Members       int
	Lag, InFlight int64
	Rate          float64
}

// groupRowOf sums a group's progress in one topic with its pop retries, or in all if only is empty. It reads only memory,
// and leaves out InFlight.
func groupRowOf(r *request, name string, only string) groupRow {
	row := groupRow{Name: name, Members: len(r.broker.Consumers(name))}
	for _, topic := range r.broker.LagTopics(name) {
		if only != "" && topic != only && !pop.IsRetryTopic(topic, name, only) {
			continue
		}
		row.Lag += r.broker.Lag(name, topic)
		row.Rate += r.broker.GroupRate(name, topic)
	}
	return row
}

// groupRows lists the groups, the one furthest behind first.
func groupRows(r *request) (rows []groupRow) {
	for _, name := range r.broker.Groups() {
		if r.matches(name) {
			rows = append(rows, groupRowOf(r, name, ""))
		}
	}
	slices.SortStableFunc(rows, func(a, b groupRow) int { return cmp.Compare(b.Lag, a.Lag) })
	return rows
}

func loadGroups(r *request) (any, error) {
	page := paginate(r, groupRows(r))
	for i, row := range page.Rows {
		lag, err := r.admin.Lag(r.ctx, row.Name)
		if err != nil {
			return nil, err
		}
		page.Rows[i].Lag, page.Rows[i].InFlight = lag.Lag, lag.InFlight
	}
	return page, r.bad
}

type groupDetail struct {
	admin.Group
	Rate   float64
	Queues listing[admin.QueueLag]
	Topics []string
}

func loadGroup(r *request) (any, error) {
	group, err := r.admin.Group(r.ctx, r.Get("group"))
	if err != nil {
		return nil, err
	}
	r.Title = group.Name
	lag, err := r.admin.Lag(r.ctx, group.Name)
	if err != nil {
		return nil, err
	}
	d := &groupDetail{Group: group, Rate: lag.TPS, Queues: paginate(r, lag.Queues)}
	d.Topics = slices.DeleteFunc(r.broker.GroupTopics(group.Name), func(topic string) bool {
		return strings.HasPrefix(topic, message.PrefixRetry)
	})
	dead, err := r.control.DeadLetterGroups()
	for _, g := range dead {
		if g.Group == group.Name {
			d.Dead = g.Messages // without those that were sent back
		}
	}
	return d, cmp.Or(err, r.bad)
}

// resetTime reads the target of a reset.
func resetTime(r *request) (int64, error) {
	switch at := r.instant("at"); {
	case r.Get("target") == "start":
		return 0, nil
	case r.Get("target") == "end":
		return admin.ToEnd, nil
	case at == 0:
		return 0, cmp.Or(r.bad, r.invalid("Enter a time."))
	default:
		return at, r.bad
	}
}

func loadReset(r *request) (any, error) {
	at, err := resetTime(r)
	if err != nil {
		return nil, err
	}
	return r.admin.PlanReset(r.ctx, r.Get("group"), r.Get("topic"), at)
}

func resetOffsets(r *request) (string, error) {
	at, err := resetTime(r)
	if err == nil {
		err = r.admin.ResetOffsets(r.ctx, r.Get("group"), r.Get("topic"), at)
	}
	return link("group", "group", r.Get("group")), err
}
