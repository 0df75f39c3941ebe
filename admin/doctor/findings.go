package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

// addFindings adds the findings of the cluster that concern the examined clients, who use the given masters.
func (e *examiner) addFindings(ctx context.Context, c *admin.Client, masters []admin.Broker) {
	t, err := c.Survey(ctx)
	if err != nil {
		e.report.warn(fmt.Sprintf("cannot fetch the servers' findings: %v", err))
		return
	}
	if t.Refusal() != nil {
		e.report.ok("the servers show only some findings: the full list requires Get on the cluster")
	}
	groups := e.examinedGroups(ctx, c)
	for _, f := range t.Findings {
		if f.Kind == finding.NoRoute && f.Quote != "" && e.Topic != "" && f.Quote != plaintext.ShellWord(e.Topic) {
			continue // the quote names another missing topic
		}
		otherGroup := f.Group != "" && groups != nil && !slices.Contains(groups, f.Group)
		otherTopic := f.Topic != "" && e.Topic != "" && f.Topic != e.Topic && !topicname.IsRetry(f.Topic)
		mayBeNew := f.Kind == finding.ConsumerRefused || f.Kind == finding.GroupMissing // and so no reader of any topic yet
		ownTopic := (f.Topic == e.Topic || mayBeNew) && e.Group == ""
		if ownTopic || (!otherGroup && !otherTopic) {
			e.report.found(f, e.faultOf(f, masters))
		}
		switch {
		case f.Kind == finding.NoMajority: // the lost servers were name servers and brokers too
			e.report.explain(f, NotResolved, NameServerDown, NotRegistered, NoMaster, Unreachable, TopicNotUsable)
		case f.Kind == finding.NoMaster && f.Cure == finding.RejectedRemedy:
			e.report.explain(f, NotRegistered)
		}
	}
}

// examinedGroups returns the examined consumer group with the base of its lane, or else the readers of the topic, or else nil.
func (e *examiner) examinedGroups(ctx context.Context, c *admin.Client) (groups []string) {
	if e.Group == "" {
		if e.Topic != "" {
			groups, _ = c.Readers(ctx, e.Topic) // a producer need not be allowed to see them
		}
		return groups
	}
	lanes, _ := c.KnownLanes(ctx, e.Group, false) // the survey reports a failure
	for _, l := range lanes {
		groups = append(groups, l.Base)
		if l.Group == e.Group && l.State != lane.Open && l.Members == 0 && !l.Former { // with members, that is a finding
			e.report.warn(fmt.Sprintf("the lane %s of %s is closed, so the consumers of %s receive no messages: wheelmq lanes open %s %s",
				l.Name, l.Base, l.Group, plaintext.ShellWord(l.Base), plaintext.ShellWord(l.Name)))
		}
	}
	return append(groups, e.Group)
}

// faultOf returns None unless a finding stops the clients of some masters.
func (e *examiner) faultOf(f finding.Finding, masters []admin.Broker) Fault {
	onMaster := slices.ContainsFunc(masters, func(b admin.Broker) bool { return slices.Contains(f.Brokers, b.Name) })
	switch {
	case f.Kind == finding.NoSends && e.Topic == "": // otherwise the topic's route has decided
		return NoSends
	case f.Severity != finding.Down || !onMaster:
		return None
	case f.Kind == finding.Replication, f.Kind == finding.NoMajority:
		return NotWritable
	}
	return Fault(f.Kind)
}
