package explorer

import (
	"errors"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin/explain"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
)

func askLag(w *world) {
	w.tell("ask for the lag and the counts")
	for _, g := range w.groups {
		w.compareLag(g)
	}
	least := len(w.with(pending))
	most := least + len(lists.Where(w.messages, func(m *message) bool { return m.recalled }))
	w.eventually("the count of pending messages is true", func() error {
		var answer struct{ Counts []control.PendingCount }
		err := w.ask("GET", "/admin/pending/counts?topic="+topic, "", &answer)
		n := 0
		for _, count := range answer.Counts {
			n += int(count.Messages)
		}
		return errors.Join(err, errorUnless(least <= n && n <= most, "%d, want %d to %d", n, least, most))
	})
}

func (w *world) compareLag(g *group) {
	if g.has("light", "mixed") || !g.reads() {
		return // lag does not cover these
	}
	var least, most int64
	for _, b := range lists.Where(w.debts, func(b *debt) bool { return b.group == g }) {
		behind := b.state == held || (b.state == ready && !w.expired(b))
		if behind && !w.expired(b) && !w.hidden(b) && !b.handed && w.hasBegun(g, b.place) {
			least++
		}
		if behind || b.repeats {
			most++
		}
	}
	// Lag counts what a filter or a lane keeps from a group, until the group has passed it.
	exact := !g.has("filtered") && !slices.ContainsFunc(w.groups, func(g *group) bool { return g.lane != nil })
	w.eventually("lag counts what a group has not finished", func() error {
		got, err := w.admin.Lag(w.ctx, g.name)
		return errors.Join(err, errorUnless(least <= got.Lag && (got.Lag <= most || !exact), "%s has %d, want %d to %d", g.name, got.Lag, least, most))
	})
}

func askWhy(w *world) {
	// Each run of a series has an ID of its own, and HTTP answers a duplicate with the first one's.
	m := pick(w, lists.Where(w.messages, func(m *message) bool { return !m.has("series", "cancel") && (m.fate != duplicate || !m.has("http")) })...)
	need(m.fate == pending || !w.logExpired)
	entries := lists.Where(w.entries, func(e *entry) bool { return e.message == m })
	need(len(entries) == 0 || (len(entries) == 1 && !entries[0].gone))
	w.tell("ask why about %s", m.body)
	w.eventually("why tells where a message is", func() error {
		got, err := explain.Explain(w.ctx, w.admin, explain.Options{ID: m.id, Topic: topic, Clock: clock.NewVirtual(w.now), Show: noProgress})
		if err != nil {
			return err
		}
		if m.fate == delivered {
			return w.compareGroups(entries[0], got)
		}
		if got.State == explain.Delayed {
			got.State = explain.Timer
		}
		right := fate(got.State) == m.fate && (m.fate != pending || (m.paused && got.DueMs == 0) || got.DueMs == m.due)
		return errorUnless(right, "want %s, got %s: %s", m.fate, got.State, got.Sentence)
	})
}

func (w *world) compareGroups(e *entry, got explain.Explanation) error {
	err := errorUnless(got.Timing != nil, "want a delivery, got %s: %s", got.State, got.Sentence)
	for _, b := range lists.Where(w.debts, func(b *debt) bool { return b.entry == e && !b.repeats && !w.expired(b) && !w.hidden(b) }) {
		for _, g := range lists.Where(got.Groups, func(g explain.Group) bool { return g.Group == b.group.name }) {
			right := state(g.State) == b.state || (g.State == explain.Retried && (b.retry || b.tries > 0) && b.unfinished())
			right = right || (g.State == explain.Expired && b.state == waiting && w.expiredAt(b, b.returns))
			right = right || (g.State == explain.OtherLane && b.handed && w.blocked(b) && strings.Contains(g.Says, "still handing over"))
			err = errors.Join(err, errorUnless(right, "want %s, got %s: %s", b.state, g.State, g.Says))
		}
	}
	return err
}
