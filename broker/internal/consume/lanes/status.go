package lanes

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// List describes lanes, sorted by base and name. A former lane is listed until the base has everything.
func (s *Service) List(query lane.Query) lane.Answer {
	answer := lane.Answer{Lanes: []lane.Status{}}
	if !s.refresh() {
		return answer
	}
	for _, g := range s.groups.All() {
		r := g.row.Load()
		if m := query.Message; m != nil {
			answer.Claims = append(answer.Claims, s.claims(r, m)...)
		}
		if query.Group != "" && query.Group != g.name && query.Group != r.Base {
			continue
		}
		if status := s.status(g, r, query.Count); !status.Former || status.State != lane.Closed {
			answer.Lanes = append(answer.Lanes, status)
		}
	}
	slices.SortFunc(answer.Lanes, func(a, b lane.Status) int {
		return cmp.Or(cmp.Compare(a.Base, b.Base), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Group, b.Group))
	})
	return answer
}

func (s *Service) claims(r *row, m *lane.Message) (claims []lane.Claim) {
	for i := range r.Spans {
		sp := &r.Spans[i]
		within, closed := sp.Name == m.Lane && m.LogOffset >= sp.From && m.LogOffset < sp.To, sp.To != endless
		if !within {
			continue
		}
		listed := r.covers(sp, m.Topic) || (!closed && slices.Contains(s.topicsToList(r), m.Topic))
		if listed || (m.Unlisted && divided(m.Topic)) {
			name, _, _ := strings.Cut(r.Group, archiveMark)
			claims = append(claims, lane.Claim{Group: name, Base: sp.Base, Closed: closed, Settled: sp.Settled, Unlisted: !listed})
		}
	}
	return claims
}

// status reads the stages in the order in which a message passes them, so a message that moves on meanwhile is not missed.
func (s *Service) status(g *group, r *row, count bool) lane.Status {
	status := lane.Status{
		Group: g.name, Base: r.Base, Name: r.Name, Former: r.Released != 0, HandedOver: r.HandedOver,
		IdleMs: s.declared(g.name).Idle.Milliseconds(), State: lane.Closed,
		NoBase: s.opts.Groups.Get(r.Base) == nil, NoTopic: len(r.Topics) == 0,
	}
	if online := s.opts.Clients.Group([]byte(g.name)); online != nil {
		status.Members = len(online.ClientIDs())
	}
	if r.claimsRetries() {
		status.Retries = s.waitingRetries(r)
	}
	unread := s.unread(r)
	switch now := s.opts.Clock.NowMillis(); {
	case r.open() != nil:
		status.State = lane.Open
		if !s.present(g, now) {
			status.AbsentMs = max(0, now-g.seen.Load())
		}
	case status.Retries > 0 || len(unread) > 0 || r.holds() || !r.settled():
		status.State = lane.Closing
	}
	if count {
		s.count(r, unread, &status)
	}
	return status
}

// A stretch is a range of queue offsets in which a span may have messages that nobody has consumed.
type stretch struct {
	span     *span
	queue    *store.ConsumeQueue
	from, to int64
}

func (s *Service) unread(r *row) (list []stretch) {
	for i := range r.Spans {
		sp := &r.Spans[i]
		if sp.Done {
			continue
		}
		for _, q := range s.queuesOf(r, sp) {
			add := func(from, to int64) {
				if first, end := q.Search(from), q.Search(to); first < end {
					list = append(list, stretch{sp, q, first, end})
				}
			}
			from, to := sp.bounds(q.Topic())
			consumed := logOffset(q, s.committed(r.Group, q))
			switch left := sp.leftIn(keyOf(q)); {
			case sp.To == endless:
				add(max(from, consumed), to)
			case left == nil:
				add(from, to)
			case left.Cut:
				add(left.Held, left.Given)
				add(left.Next, to)
			default:
				add(max(left.Held, consumed), left.Given)
				add(left.Next, to)
			}
		}
	}
	return list
}

func (s *Service) count(r *row, unread []stretch, status *lane.Status) {
	for _, name := range slices.AppendSeq(s.retryTopics(r), maps.Keys(r.Topics)) {
		for _, q := range s.opts.Store.Queues(name) {
			status.Waiting += s.unfinished(r.Group, keyOf(q)).InFlight
		}
	}
	left := lane.MaxCounted
	for _, st := range unread {
		for at := st.from; at < st.to; at++ {
			if left == 0 {
				status.More = true
				return
			}
			left--
			// No consumer gets a record that cannot be read.
			_ = logstate.Read(s.opts.Store, st.queue, at, func(v *message.View) error {
				if s.owns(r, st.span, st.queue.Topic(), v) {
					status.Waiting++
				}
				return nil
			})
		}
	}
}

// Table exports the lanes as metrics.
func (s *Service) Table() *scrape.Table {
	return &scrape.Table{
		Labels: []string{"consumer_group", "base", "lane"},
		Columns: []scrape.Column{
			{Name: "wheelmq_lane_open", Help: "1 while the lane is open."},
			{Name: "wheelmq_lane_closing", Help: "1 while a closed lane has messages or retries to hand over to its base group."},
			{Name: "wheelmq_lane_absent_seconds", Help: "How long an open lane has had no consumers."},
			{Name: "wheelmq_lane_handed_over_messages_total", Help: "Messages handed over from the lane to its base group.", Kind: scrape.Counter},
		},
		Read: func(rows *scrape.Rows) {
			flag := map[bool]float64{true: 1}
			for _, l := range s.List(lane.Query{}).Lanes {
				rows.Add([]string{l.Group, l.Base, l.Name},
					flag[l.State == lane.Open], flag[l.State == lane.Closing], float64(l.AbsentMs/1000), float64(l.HandedOver))
			}
		},
	}
}
