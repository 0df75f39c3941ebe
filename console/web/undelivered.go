package web

import (
	"cmp"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/message"
)

type deadLetters struct {
	control.DeadLetterPage
	Groups listing[control.DeadLetterGroup]
	Change string // link
}

func loadDead(r *request) (any, error) {
	group, s := r.Get("group"), r.selection()
	if group == "" {
		groups, err := r.control.DeadLetterGroups()
		return deadLetters{Groups: paginate(r, groups)}, err
	}
	if !r.Visitor.MayRead(message.PrefixDLQ + group) {
		return nil, errHidden
	}
	if r.bad != nil {
		return nil, r.bad
	}
	r.Title = r.T("Dead letters of %s", group)
	page, err := r.control.DeadLetters(r.ctx, group, s, r.Get("after"), pageSize)
	change := link(r.filtered("change", s.FromMs, s.ToMs), "action", bulk.Resend, "group", group, "all", 1)
	return deadLetters{DeadLetterPage: page, Change: change}, err
}

func loadParked(r *request) (any, error) {
	const most = 10 * pageSize
	parked, total, err := r.control.Parked(r.ctx, int(min(r.number("after"), most-pageSize-1))+pageSize+1)
	page := paginate(r, parked)
	page.Total = total
	return page, cmp.Or(err, r.bad)
}

func dropParked(r *request) (string, error) {
	return "parked", r.control.DropParked(r.ctx, r.Get("id"))
}

type transaction struct {
	admin.Message
	Group             string
	Checks, Producers int
}

func loadTransactions(r *request) (any, error) {
	page, producers := listing[transaction]{Total: r.broker.OpenTransactions()}, r.broker.Producers()
	err := r.broker.EachOpenTransaction(r.number("after"), pageSize+1, func(half *message.View, checks int) {
		if len(page.Rows) == pageSize {
			page.Next = half.QueueOffset
			return
		}
		m := admin.StoredMessageOf(half, r.BrokerName)
		m.Topic = targetOf(&m)
		keepExcerpt(&m)
		group := m.Properties[message.PropertyProducerGroup]
		page.Rows = append(page.Rows, transaction{m, group, checks, len(producers[group])})
	})
	return page, cmp.Or(err, r.bad)
}
