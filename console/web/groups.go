package web

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/breakdown"
	"github.com/wheelmq/wheelmq/internal/model/diskuse"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
)

var readGroupTopics = operations.Define("console-group-topics", func(_ context.Context, t operations.Target, group string) ([]string, error) {
	return t.Broker.GroupTopics(group), nil
})

type groupDetail struct {
	admin.Group
	Rate            float64
	Expired         int64
	Losses          []diskuse.Loss
	Queues          listing[admin.QueueLag]
	Breakdown       listing[breakdown.Row]
	Total           breakdown.Row
	ExpectedOffline bool
	NoBreakdown     []string
	Blocked         []admin.QueueLag
	Members         listing[admin.Member]
	Former          listing[remoting.FormerMember]
	Subscriptions   listing[admin.Subscription]
	Topics          []string
	Attributes      attributeCard
	Standing        *standingNote
	History         *historyCard
}

func loadGroup(r *request) (any, error) {
	group, lag, err := r.admin.GroupAndLag(r.ctx, r.Get("group"))
	if err != nil {
		return nil, err
	}
	r.Title = group.Name
	r.offerTabs(groupTabs)
	d := &groupDetail{Group: group, Rate: lag.TPS, Expired: lag.Expired, Losses: lag.UnreadDeleted, Queues: paginate(r, lag.Queues)}
	d.Members, d.Subscriptions = paginateBy(r, "members", group.Members), paginateBy(r, "subscriptions", group.Subscriptions)
	d.Attributes = attributeCard{Of: control.Owner{Group: group.Name}, Rows: group.Attributes, Names: subscription.Attributes().Names()}
	if d.Lanes, err = r.admin.KnownLanes(r.ctx, group.Name, r.Tab == "lanes"); err != nil {
		return nil, err
	}
	if r.Tab == "members" {
		if d.FormerMembers, err = r.admin.FormerMembers(r.ctx, group.Name); err != nil {
			return nil, err
		}
		d.Former = paginateBy(r, "former", d.FormerMembers)
	}
	d.Breakdown, d.Total = paginateBy(r, "states", lag.Breakdown), lag.Breakdown.Total()
	d.NoBreakdown = lag.NoBreakdown
	d.Standing = r.standingNote(&lag)
	rows, err := groupRows(r, groupQuery{Names: []string{group.Name}})
	if err != nil {
		return nil, err
	}
	d.ExpectedOffline = len(rows) > 0 && rows[0].ExpectedOffline
	if d.ExpectedOffline && len(group.Members) == 0 && d.Standing != nil && d.Standing.Tone == "warn" {
		d.Standing.Tone = "running"
	}
	d.Blocked = firstRows(slices.DeleteFunc(slices.Clone(lag.Queues), func(q admin.QueueLag) bool { return q.Blocked == nil }))
	if d.History, err = loadHistory(r, history.Group, group.Name); err != nil {
		return nil, err
	}
	topics, err := readGroupTopics.All(r.ctx, r.view, group.Name)
	if err != nil {
		return nil, err
	}
	d.Topics = slices.DeleteFunc(operations.Sum(topics, strings.Compare, func(*string, string) {}), topicname.IsRetry)
	own := []groupRow{{Name: group.Name}}
	err = countDeadLetters(r, own)
	d.Dead = own[0].Dead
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

type resetPreview struct {
	admin.ResetPlan
	Queues listing[admin.QueueReset]
}

func loadReset(r *request) (any, error) {
	at, err := resetTime(r)
	if err != nil {
		return nil, err
	}
	plan, err := r.admin.PlanReset(r.ctx, r.Get("group"), r.Get("topic"), at)
	preview := resetPreview{plan, paginate(r, plan.Queues)}
	return preview, cmp.Or(err, r.bad)
}

func resetOffsets(r *request) (string, error) {
	at, err := resetTime(r)
	if err == nil {
		err = r.admin.ResetOffsets(r.ctx, r.Get("group"), r.Get("topic"), at)
	}
	return link("group", "group", r.Get("group")), err
}
