package history

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func second(n int) time.Time { return time.Unix(1_800_000_000+int64(n), 0) }

// Indexes of the sends of sound.
const (
	first = iota
	delayed
	unanswered
	rolledBack
	committed
	last
)

// sound returns a history without a violation. Broker b takes over from a between the seconds 2 and 7.
func sound() *History {
	h := &History{
		Sends: []Send{
			{ID: "first", Kind: Plain, Broker: "a"},
			{ID: "delayed", Kind: After, Broker: "a", Due: second(20)},
			{ID: "unanswered", Kind: Plain},
			{ID: "rolled back", Kind: Rollback, Broker: "b"},
			{ID: "committed", Kind: Transaction, Broker: "b"},
			{ID: "last", Kind: Plain, Broker: "b", QueueOffset: 2},
		},
		Queues:      [][]string{{"first", "committed", "last", "delayed"}},
		EpochStarts: []int64{0, 300},
		Consumers:   []Consumer{{Name: "consumer", Ordered: true}},
	}
	for i := range h.Sends {
		s := &h.Sends[i]
		s.Began, s.Ended, s.LogOffset = second(2*i), second(2*i+1), int64(100*i)
	}
	for offset, at := range []int{1, 9, 11, 20} {
		h.deliver(offset, at)
	}
	return h
}

func (h *History) deliver(offset, at int) {
	d := Delivery{ID: h.Queues[0][offset], Offset: int64(offset), At: second(at), Confirmed: true}
	h.Consumers[0].Deliveries = append(h.Consumers[0].Deliveries, d)
}

func (h *History) delivery(i int) *Delivery { return &h.Consumers[0].Deliveries[i] }
func (h *History) store(id string)          { h.Queues[0] = append(h.Queues[0], id) }
func (h *History) forgetLastDelivery()      { h.Consumers[0].Deliveries = h.Consumers[0].Deliveries[:3] }

// stepped delivers the delayed message five seconds early, as a message of the given kind.
func stepped(kind Kind, step Step) func(*History) {
	return func(h *History) { h.Sends[delayed].Kind, h.delivery(3).At, h.Steps = kind, second(15), []Step{step} }
}

// changed gives a topic the values a, b and c, in the seconds 1, 3 and 5, and reads a value in a given second. b has no
// acknowledgement.
func changed(value string, at int) func(*History) {
	topic := Subject{Kind: "topic", Name: "t"}
	return func(h *History) {
		for i, v := range []string{"a", "b", "c"} {
			h.Changes = append(h.Changes, Change{topic, v, second(2*i + 1), second(2*i + 2), v != "b"})
		}
		h.Readings = []Reading{{topic, value, second(at).Add(1), second(at).Add(2)}}
	}
}

// succeeded follows the timer old, which is due in the second 20, with a message new. The IDs are delivered in the
// second 30.
func succeeded(next Send, ids ...string) func(*History) {
	return func(h *History) {
		next.ID, next.Replaces = "new", "old"
		h.Shared.Sends = []Send{{ID: "old", Kind: After, Broker: "a", Due: second(20)}, next}
		for _, id := range ids {
			h.Shared.Deliveries = append(h.Shared.Deliveries, Delivery{ID: id, At: second(30)})
		}
	}
}

// handedOver lets a lane finish a message and the base get a copy of it, in the given seconds. A broker restarts in the
// second 40.
func handedOver(lane, base int) func(*History) {
	return func(h *History) {
		h.Restarts = []time.Time{second(40)}
		h.Lanes = Lanes{
			Sends: []LaneSend{{ID: "m", Lane: "gray", Began: second(31), Ended: second(31), Acknowledged: true}},
			Switches: []LaneSwitch{
				{Lane: "gray", Open: true, Began: second(30), Ended: second(30)},
				{Lane: "gray", Began: second(33), Ended: second(33)},
			},
			Deliveries: []LaneDelivery{
				{ID: "m", Group: LaneBystander, At: second(32), Finished: true, Confirmed: true},
				{ID: "m", Group: LaneBase + "_gray", At: second(lane), Finished: true, Confirmed: true},
				{ID: "m", Group: LaneBase, Source: "gray", At: second(base), Finished: true, Confirmed: true},
			},
		}
	}
}

var (
	replacement = Send{Kind: After, Broker: "b", Ended: second(10), Due: second(25)}
	cancel      = Send{Kind: Cancel, Broker: "b", Ended: second(10)}
)

var java = Allowances{Early: time.Second, Doubles: true}

var cases = map[string]struct {
	change  func(*History)
	allowed Allowances
	want    Rule
	counted string
}{
	"sound":       {change: func(*History) {}, counted: Failovers},
	"plain group": {change: func(h *History) { h.EpochStarts = nil }, counted: Failovers},

	"timer lost":           {change: func(h *History) { h.Queues[0] = h.Queues[0][:3]; h.forgetLastDelivery() }, want: Lost},
	"another queue offset": {change: func(h *History) { h.Sends[last].QueueOffset = 1 }, want: Lost},
	"tail of the old master lost": {
		change: func(h *History) { h.Sends[unanswered].Broker = "a" }, allowed: java, want: Lost,
	},
	"timer stuck":         {change: func(h *History) { h.Overdue = []string{"delayed"} }, want: Undelivered},
	"consumer misses one": {change: (*History).forgetLastDelivery, want: Undelivered},

	"old master in the new epoch": {change: func(h *History) { h.Sends[last].Broker = "a" }, want: TwoMasters},
	"old master after the new one": {
		change: func(h *History) { h.Sends[last].Broker, h.Sends[last].LogOffset = "a", 250 }, want: TwoMasters,
	},
	"one offset twice": {change: func(h *History) { h.Sends[last].LogOffset = 400 }, want: TwoMasters},

	"unanswered send stored late": {change: func(h *History) { h.store("unanswered") }},
	"queue out of order": {want: Disorder, change: func(h *History) {
		h.Queues[0][0], h.Queues[0][2], h.Consumers = "last", "first", nil
		h.Sends[first].QueueOffset, h.Sends[last].QueueOffset = 2, 0
	}},
	"ordered consumer skips": {change: func(h *History) { slices.Reverse(h.Consumers[0].Deliveries) }, want: Disorder},

	"early":                     {change: func(h *History) { h.delivery(3).At = second(20).Add(-1) }, want: Early},
	"RocketMQ rounds":           {change: func(h *History) { h.delivery(3).At = second(19) }, allowed: java},
	"step shortens a delay":     {change: stepped(After, Step{From: second(14), By: time.Hour}), want: Early},
	"step reaches an instant":   {change: stepped(At, Step{From: second(14), By: time.Hour})},
	"step too small":            {change: stepped(At, Step{From: second(14), By: time.Second}), want: Early},
	"step after the delivery":   {change: stepped(At, Step{From: second(16), By: time.Hour}), want: Early},
	"step over before the send": {change: stepped(At, Step{From: second(0), To: second(1), By: time.Hour}), want: Early},

	"timer doubled":          {change: func(h *History) { h.store("delayed") }, want: Doubled},
	"RocketMQ doubles timer": {change: func(h *History) { h.store("delayed") }, allowed: java, counted: CopiesRocketMQ},
	"WheelMQ doubles timer beside RocketMQ": {
		change: func(h *History) { h.store("delayed"); h.OurCopies = map[int][]int{0: {4}} }, allowed: java, want: Doubled,
	},
	"plain message doubled": {change: func(h *History) { h.store("last") }, allowed: java, want: Doubled},

	"repeat after the failover": {change: func(h *History) { h.deliver(0, 21) }, counted: RepeatsFailover},
	"repeat without a reason":   {change: func(h *History) { h.deliver(2, 21) }, want: Repeated},
	"repeat of the unconfirmed": {
		change: func(h *History) { h.delivery(2).Confirmed = false; h.deliver(2, 21) }, counted: RepeatsUnconfirmed,
	},
	"repeat after a restart": {
		change: func(h *History) { h.Restarts = []time.Time{second(12)}; h.deliver(2, 21) }, counted: RepeatsFailover,
	},
	"repeat of old progress": {
		change: func(h *History) { h.Restarts = []time.Time{second(99)}; h.deliver(2, 100) }, want: Repeated,
	},

	"lane, then base":          {change: handedOver(32, 39), want: Repeated},
	"base, then lane":          {change: handedOver(39, 34), want: Repeated},
	"lane, restart, then base": {change: handedOver(32, 41), counted: RepeatsFailover},
	"base, restart, then lane": {change: handedOver(41, 34), counted: RepeatsFailover},

	"last change in force":      {change: changed("c", 7)},
	"last change undone":        {change: changed("a", 7), want: Undone},
	"every change undone":       {change: changed("", 7), want: Undone},
	"unanswered change late":    {change: changed("b", 7)},
	"change still on its way":   {change: changed("a", 5)},
	"change before its request": {change: changed("c", 2), want: Undone},

	"replaced":               {change: succeeded(replacement, "new"), counted: "two groups: replacements"},
	"replaced timer fires":   {change: succeeded(replacement, "old", "new"), want: Replaced},
	"replacement lost":       {change: succeeded(replacement), want: Lost},
	"replacement twice":      {change: succeeded(replacement, "new", "new"), want: Doubled},
	"replacement early":      {change: succeeded(Send{Kind: After, Broker: "b", Due: second(31)}, "new"), want: Early},
	"replaced too late":      {change: succeeded(Send{Kind: After, Broker: "b", Ended: second(21)}, "old", "new")},
	"unanswered replacement": {change: succeeded(Send{Kind: After}, "new")},
	"half of a replacement":  {change: succeeded(Send{Kind: After}), want: Lost},
	"cancelled":              {change: succeeded(cancel), counted: "two groups: cancels"},
	"cancelled timer fires":  {change: succeeded(cancel, "old"), want: Replaced},
	"cancel delivered":       {change: succeeded(cancel, "new"), want: Phantom},

	"never sent":             {change: func(h *History) { h.store("stranger") }, want: Phantom},
	"rollback stored":        {change: func(h *History) { h.store(h.Sends[rolledBack].ID) }, want: Phantom},
	"unanswered half stored": {change: func(h *History) { h.Sends[committed].Broker = "" }, want: Phantom},
	"delivered, then cut":    {change: func(h *History) { h.deliver(1, 5); h.delivery(4).ID = "unanswered" }, want: Phantom},
}

func TestCheck(t *testing.T) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			h := sound()
			c.change(h)
			var report Report
			report.Add(Check(h, c.allowed))
			var want []Rule
			if c.want != "" {
				want = []Rule{c.want}
			}
			got := slices.Sorted(maps.Keys(report.Violations))
			assert.EqualSlices(t, got, want, &report)
			assert.True(t, c.counted == "" || report.Counts[c.counted] == 1, "want one of %q%v", c.counted, &report)
		})
	}
}

func TestOnce(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Once)
		want   []Rule
	}{
		"sound":                       {func(*Once) {}, nil},
		"no acknowledgement":          {func(o *Once) { o.Acknowledgements = nil }, nil},
		"neither stored nor answered": {func(o *Once) { o.Acknowledgements, o.Stored = nil, nil }, nil},
		"lost":                        {func(o *Once) { o.Stored = nil }, []Rule{Lost}},
		"twice":                       {func(o *Once) { o.Stored = append(o.Stored, Receipt{Key: "k"}) }, []Rule{Doubled}},
		"never sent":                  {func(o *Once) { o.Stored = append(o.Stored, Receipt{Key: "other"}) }, []Rule{Phantom}},
		"another ID":                  {func(o *Once) { o.Acknowledgements[1].ID = "B" }, []Rule{Misnamed}},
		"another record":              {func(o *Once) { o.Stored[0].OffsetID = "20" }, []Rule{Misnamed}},
		"nothing dropped":             {func(o *Once) { o.Dropped = 0 }, []Rule{NothingDropped}},
		"delayed": {func(o *Once) {
			o.Delayed = true
			o.Stored[0].OffsetID = "20"
		}, nil},
		"delayed, two records": {func(o *Once) {
			o.Delayed = true
			o.Acknowledgements[1].OffsetID = "20"
		}, []Rule{Misnamed}},
	} {
		o := &Once{
			Topic: "payments", Keys: []string{"k"}, Dropped: 2, MustDrop: true,
			Stored:           []Receipt{{Key: "k", Attempt: "1", ID: "A", OffsetID: "10"}},
			Acknowledgements: []Receipt{{Key: "k", Attempt: "2", ID: "A", OffsetID: "10"}, {Key: "k", Attempt: "3", ID: "A"}},
		}
		c.change(o)
		report := Check(&History{Once: []*Once{o}}, Allowances{})
		got := slices.Sorted(maps.Keys(report.Violations))
		assert.EqualSlices(t, got, c.want, "%s: %v", name, &report)
	}
}
