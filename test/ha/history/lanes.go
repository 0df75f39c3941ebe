package history

import (
	"slices"
	"time"
)

// The groups of the topic with lanes. A lane's group is LaneBase, an underscore and its name.
const (
	LaneBase      = "billing"
	LaneBystander = "bystander"
)

// HandedOver is the key of Report.Counts for the messages that a base got from closed lanes.
const HandedOver = "lanes: handed over"

// Lanes is the traffic of a topic whose base has lanes that open and close.
type Lanes struct {
	Sends      []LaneSend
	Switches   []LaneSwitch
	Deliveries []LaneDelivery
}

// A LaneSend is one attempt to send. No ID is sent twice.
type LaneSend struct {
	ID, Lane     string
	Began, Ended time.Time
	Delayed      bool
	Acknowledged bool
}

// A LaneSwitch opens or closes a lane. It is repeated until it is acknowledged, and Ended is zero until then.
type LaneSwitch struct {
	Lane         string
	Open         bool
	Began, Ended time.Time
}

// A LaneDelivery is a message that a group has received.
type LaneDelivery struct {
	ID, Group string
	LogOffset int64
	Source    string // of a copy that was handed over
	At        time.Time
	// Finished means that the consumer has processed it, and Confirmed that the broker has learnt that in time.
	Finished, Confirmed bool
}

// Missing returns the acknowledged messages that the bystander lacks, or that neither the base nor a lane has finished.
func (l *Lanes) Missing() (missing []string) {
	own, other := make(map[string]bool), make(map[string]bool)
	for _, d := range l.Deliveries {
		if d.Group == LaneBystander {
			other[d.ID] = true
		} else if d.Finished {
			own[d.ID] = true
		}
	}
	for _, s := range l.Sends {
		if s.Acknowledged && !own[s.ID] {
			missing = append(missing, s.ID+" to "+LaneBase+" or its lanes")
		}
		if s.Acknowledged && !other[s.ID] {
			missing = append(missing, s.ID+" to "+LaneBystander)
		}
	}
	return missing
}

// stayed reports whether a lane was certainly open, or certainly closed, for a whole period.
func (l *Lanes) stayed(lane string, open bool, from, to time.Time) bool {
	certain := !open
	for _, s := range l.Switches {
		switch {
		case s.Lane != lane || s.Began.After(to):
		case s.Ended.IsZero() || s.Ended.After(from):
			return false
		default:
			certain = s.Open == open
		}
	}
	return certain
}

func (c *checker) checkLanes() {
	l := &c.Lanes
	for _, text := range l.Missing() {
		c.Violate(Lost, "%s", text)
	}
	deliveries := make(map[string][]LaneDelivery)
	for _, d := range l.Deliveries {
		deliveries[d.ID] = append(deliveries[d.ID], d)
	}
	for _, s := range l.Sends {
		for i, d := range deliveries[s.ID] {
			c.checkOwner(s, d)
			c.checkAgain(s, d, deliveries[s.ID][:i], deliveries[s.ID])
		}
	}
}

// checkOwner checks that a message has reached a group that may have it.
func (c *checker) checkOwner(s LaneSend, d LaneDelivery) {
	entered := d.At // at the latest
	if s.Acknowledged && !s.Delayed {
		entered = s.Ended
	}
	switch {
	case d.Source != "" && d.Group != LaneBase:
		c.Violate(WrongLane, "%s got the base's copy of %s", d.Group, s.ID)
	case d.Group == LaneBystander:
	case d.Group != LaneBase && (d.Group != LaneBase+"_"+s.Lane || c.Lanes.stayed(s.Lane, false, s.Began, entered)):
		c.Violate(WrongLane, "%s got %+v", d.Group, s)
	case d.Group != LaneBase:
		c.Count("lanes: received by a lane", 1)
	case c.Lanes.stayed(s.Lane, true, s.Began, d.At):
		c.Violate(WrongLane, "the base got %+v at %s, while its lane was open", s, d.At.Format(TimeFormat))
	case d.Source == "" && c.Lanes.stayed(s.Lane, true, s.Began, entered):
		c.Violate(WrongLane, "the base got the original of %+v, which is its lane's", s)
	case d.Source != "":
		c.Count(HandedOver, 1)
	}
}

// checkAgain looks for the reason why the base got a message that it or a lane has had. The base never fails.
func (c *checker) checkAgain(s LaneSend, d LaneDelivery, before, all []LaneDelivery) {
	if d.Group != LaneBase {
		return
	}
	doubled := func(e LaneDelivery) bool {
		return e.Group == LaneBase && e.LogOffset != d.LogOffset && (e.Source == d.Source || e.Source == "" || d.Source == "")
	}
	if slices.ContainsFunc(before, doubled) {
		c.Violate(Doubled, "the base got %s from two records, the second with the source %q", s.ID, d.Source)
	}
	inLane := func(e LaneDelivery) bool { return e.Group != LaneBase && e.Group != LaneBystander }
	i := slices.IndexFunc(all, func(e LaneDelivery) bool { return inLane(e) && e.Finished })
	// Either may come second: a new master that lacks the lane's last pops gives it a message whose retry the base has.
	failedOver := func(p period) bool { return p.to.After(s.Began) && (p.from.Before(d.At) || p.from.Before(all[i].At)) }
	switch {
	case d.Source == "" && slices.ContainsFunc(all, inLane):
		c.Violate(WrongLane, "both the base and its lane got the original of %s", s.ID)
	case i < 0:
	case slices.ContainsFunc(all, func(e LaneDelivery) bool { return inLane(e) && !e.Confirmed }):
		c.Count(RepeatsUnconfirmed, 1)
	case slices.ContainsFunc(c.failovers, failedOver):
		c.Count(RepeatsFailover, 1)
	default:
		c.Violate(Repeated, "%s finished %s at %s, and the base got it at %s from %q",
			all[i].Group, s.ID, all[i].At.Format(TimeFormat), d.At.Format(TimeFormat), d.Source)
	}
}
