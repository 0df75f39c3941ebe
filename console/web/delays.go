package web

import (
	"cmp"
	"slices"

	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/message"
)

type delays struct {
	control.PendingPage
	Timeline       *dueChart
	Spans          []option
	Later          control.PendingPage // counts the matches after a chosen span
	All, NextDueMs int64               // of all groups
	Wider, Change  string              // links
	Download       string              // link
	Unfinished     bool                // the search ran out of time
}

var spans = []option{
	{"", "All"}, {"1m", "Minute"}, {"1h", "Hour"}, {"1d", "Day"}, {"7d", "Week"}, {"30d", "Month"}, {"365d", "Year"},
}

func loadDelays(r *request) (any, error) {
	s, length := r.selection(), cmp.Or(r.duration("span"), locale.Hour)
	if r.bad != nil {
		return nil, r.bad
	}
	d := &delays{Spans: spans}
	figures, err := sumFigures(r)
	if err != nil {
		return nil, err
	}
	d.NextDueMs, d.All = figures.NextDueMs, figures.Pending
	to := cmp.Or(s.ToMs, cmp.Or(s.FromMs, r.NowMs)+max(length, locale.Second))
	from := cmp.Or(s.FromMs, min(r.NowMs, to-locale.Second))
	if d.Timeline, err = loadDueChart(r, from, to, s.Topic); err != nil {
		return nil, err
	}
	if s.FromMs != 0 || s.ToMs != 0 {
		margin := 2 * (to - from)
		d.Wider = r.Zoom(max(from-margin, min(from, r.NowMs)), to+margin)
	}
	// Without a start, the list and the changes include overdue messages.
	// They end with the chart only if the visitor has chosen its span. A key is found however far ahead it is due.
	endsWithChart := r.Get("span") != "" && s.ToMs == 0 && s.Key == ""
	if endsWithChart {
		s.ToMs = d.Timeline.ToMs
	}
	d.Change = r.filtered("change", s.FromMs, s.ToMs)
	d.Download = link(r.filtered("download", s.FromMs, s.ToMs), "of", "pending")
	if !r.Visitor.MayRead(s.Topic) {
		return d, nil
	}
	d.PendingPage, d.Unfinished, err = r.view.SearchPending(r.ctx, control.PendingFilter{
		Topic: s.Topic, Key: s.Key, Find: true, Property: r.Get("property"), FromMs: s.FromMs, ToMs: s.ToMs,
		After: r.Get("after"), Limit: pageSize,
	}, searchTime())
	if endsWithChart && err == nil {
		later := control.PendingFilter{Topic: s.Topic, Property: r.Get("property"), FromMs: s.ToMs, Limit: 1}
		d.Later, _, err = r.view.SearchPending(r.ctx, later, searchTime())
	}
	// A job knows no names and no pending IDs, so it would miss messages of the list.
	if s.Key != "" && slices.ContainsFunc(d.Pending, func(p control.Pending) bool {
		return !message.MeansID(s.Key, p.MsgID) && !slices.Contains(message.SplitKeys(p.Keys), s.Key)
	}) {
		d.Change = ""
	}
	return d, err
}
