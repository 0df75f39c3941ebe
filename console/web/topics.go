package web

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

type topicRow struct {
	Name, Type        string
	Queues            int32
	Messages, Pending int64
	Rate              float64
	LiteTopics        int64                `json:",omitempty"`
	Dedup             *remoting.TopicDedup `json:",omitempty"`

	Restriction string `json:",omitempty"` // the title of a permission other than reading and writing
	MixedPerms  bool   `json:"-"`          // the broker groups have different permissions
	Unreadable  int64  `json:",omitempty"` // the number of write queues beyond the read queues

	// RetentionMs is the range over the broker groups. It is empty for an older release, which does not report Bytes either.
	RetentionMs  []int64 `json:",omitempty"`
	OwnRetention bool    `json:",omitempty"` // reserve.time is in force
	Bytes        int64   `json:",omitempty"` // an estimate, if the query is Sized
	Partial      bool    `json:"-"`          // RetentionMs and Bytes leave out a broker group
}

// add adds the part of another broker group.
func (sum *topicRow) add(row topicRow) {
	sum.Queues += row.Queues
	sum.Unreadable += row.Unreadable
	sum.MixedPerms = sum.MixedPerms || sum.Restriction != row.Restriction
	sum.Restriction = cmp.Or(sum.Restriction, row.Restriction)
	sum.Messages += row.Messages
	sum.Pending += row.Pending
	sum.Rate += row.Rate
	sum.LiteTopics += row.LiteTopics
	sum.Dedup = sum.Dedup.Plus(row.Dedup)
	sum.Bytes += row.Bytes
	sum.OwnRetention = sum.OwnRetention || row.OwnRetention
	sum.Partial = sum.Partial || len(sum.RetentionMs) == 0 || len(row.RetentionMs) == 0
	if all := append(sum.RetentionMs, row.RetentionMs...); len(all) > 0 {
		sum.RetentionMs = slices.Compact([]int64{slices.Min(all), slices.Max(all)})
	}
}

// A topicQuery selects topics by name, or those of a kind by a part of their name.
type topicQuery struct {
	Name, Kind, Containing string
	Names                  []string // an older release finds none of these
	Sized                  bool
}

// readTopics reads only memory unless the query is Sized, unlike admin.Client.Topics.
var readTopics = operations.Define("console-topics", func(_ context.Context, t operations.Target, q topicQuery) (rows []topicRow, err error) {
	b := t.Broker
	system, pending := make(map[string]bool), b.Delayed()
	add := func(t *remoting.TopicConfig) {
		row := topicRow{
			Name: t.TopicName, Type: t.Attributes["message.type"], Queues: t.ReadQueueNums, Pending: pending[t.TopicName],
			Messages: b.Stored(t.TopicName), Rate: b.TopicRate(t.TopicName), Dedup: b.TopicDedup(t),
			LiteTopics: int64(b.Store().LightCount(lightname.PrefixOf(t.TopicName))),
			Unreadable: int64(max(0, t.WriteQueueNums-t.ReadQueueNums)),
		}
		if perm := admin.PermText(t.Perm); perm != "rw" {
			row.Restriction = permTitles[perm]
		}
		rule, _ := b.Store().RuleOf(t.TopicName)
		row.RetentionMs, row.OwnRetention = []int64{cmp.Or(rule.ReserveMs, b.Config().FileReservedTime*locale.Hour)}, rule.ReserveMs > 0
		if q.Sized {
			row.Bytes = b.StoredBytes(t.TopicName)
		}
		rows = append(rows, row)
	}
	if q.Kind == "" {
		for _, name := range append(q.Names, q.Name) {
			if config := b.TopicConfig(name); config != nil {
				add(config)
			}
		}
		return rows, nil
	}
	for _, name := range b.Topics().SystemNames() {
		system[name] = true
	}
	for _, config := range b.Topics().All() {
		if admin.KindOf(config.TopicName, system) == q.Kind && contains(q.Containing, config.TopicName) {
			add(config)
		}
	}
	return rows, nil
})

// topicRows lists topics by name.
func topicRows(r *request, q topicQuery) ([]topicRow, error) {
	parts, err := readTopics.All(r.ctx, r.view, q)
	return operations.Sum(parts, func(a, b topicRow) int { return cmp.Compare(a.Name, b.Name) }, (*topicRow).add), err
}

var topicOrders = map[string]func(a, b topicRow) int{
	"messages": func(a, b topicRow) int { return cmp.Compare(b.Messages, a.Messages) },
	"size":     func(a, b topicRow) int { return cmp.Compare(b.Bytes, a.Bytes) },
	"pending":  func(a, b topicRow) int { return cmp.Compare(b.Pending, a.Pending) },
	"rate":     func(a, b topicRow) int { return cmp.Compare(b.Rate, a.Rate) },
}

func loadTopics(r *request) (any, error) {
	q := topicQuery{Kind: cmp.Or(r.Get("kind"), admin.KindUser), Containing: r.Get("q"), Sized: r.Get("sort") == "size"}
	rows, err := topicRows(r, q)
	if order := topicOrders[r.Get("sort")]; order != nil {
		slices.SortStableFunc(rows, order)
	}
	page := paginate(r, rows)
	if err == nil && !q.Sized {
		err = addSizes(r, page.Rows)
	}
	return page, cmp.Or(err, r.bad)
}

// addSizes estimates the sizes of a page of topics. That reads their queues, so it is not done for all topics.
func addSizes(r *request, rows []topicRow) error {
	sized, err := topicRows(r, topicQuery{Names: collect.Map(rows, func(t topicRow) string { return t.Name }), Sized: true})
	for _, t := range sized {
		if i := slices.IndexFunc(rows, func(row topicRow) bool { return row.Name == t.Name }); i >= 0 {
			rows[i].Bytes = t.Bytes
		}
	}
	return err
}

type topicDetail struct {
	Topic  topicRow
	Out    float64
	Queues listing[admin.Queue]
	Groups listing[groupRow]
	Found  found
	// Retention is nil unless the topic sets reserve.time.
	Retention *remoting.TopicRetention

	Attributes attributeCard
	History    *historyCard
}

func loadTopic(r *request) (any, error) {
	name := r.Get("topic")
	rows, err := topicRows(r, topicQuery{Name: name})
	if len(rows) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("topic %q: %w", name, control.ErrNotFound))
	}
	r.Title = name
	r.offerTabs(topicTabs)
	d := &topicDetail{Topic: rows[0]}
	if d.Attributes, err = topicAttributes(r, name); err != nil {
		return nil, err
	}
	if d.History, err = loadHistory(r, history.Topic, name); err != nil {
		return nil, err
	}
	readers, err := r.admin.Readers(r.ctx, name)
	if err != nil {
		return nil, err
	}
	groups, err := groupRows(r, groupQuery{Names: readers, Topic: name})
	if err != nil {
		return nil, err
	}
	for _, row := range groups {
		d.Out += row.Rate
	}
	if r.Tab == "messages" && r.Visitor.MayRead(name) {
		if d.Found, err = searchMessages(r, name); err != nil {
			r.report(err) // keeps the form on the page
		}
	}
	stats, err := r.admin.TopicStats(r.ctx, name)
	d.Retention = stats.Retention
	unreported := r.bad == nil // the search reports its own bad fields
	d.Queues, d.Groups = paginateBy(r, "queues", stats.Queues), paginateBy(r, "groups", groups)
	if r.Tab == "groups" {
		markTrouble(d.Groups.Rows, r.pageFindings(nil))
	}
	if unreported {
		err = cmp.Or(err, r.bad)
	}
	return d, err
}
