package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/replica"
	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

func (t *Topology) has(kind finding.Kind) bool {
	return slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Kind == kind })
}

// isReportedByItsBroker reports whether a name server speaks for a broker that has answered itself.
func (t *Topology) isReportedByItsBroker(f finding.Finding) bool {
	return f.Kind == finding.NoMajority && slices.ContainsFunc(t.Groups, func(g *ReplicaGroup) bool {
		return len(g.where(func(r *Replica) bool { return slices.Contains(f.Brokers, g.Name+" at "+r.ownAddress) })) > 0
	})
}

// lacksMajority reports whether the lost majority of the controllers explains a group's missing brokers.
func (t *Topology) lacksMajority(g *ReplicaGroup) bool {
	return len(t.leaders()) == 0 && len(g.where(func(r *Replica) bool {
		return slices.ContainsFunc(r.Problems, func(p replica.Problem) bool { return p.Kind == finding.NoMajority })
	})) > 0
}

func (t *Topology) assessControllers() {
	leaders := t.leaders()
	if len(t.Controllers) > 0 && len(leaders) == 0 {
		t.assessLeaderless()
		return
	}
	for _, c := range t.Controllers {
		if c.Error != "" && c.ID == "" { // the leader has no such member, so it cannot remove it
			t.problem(finding.Controllers, "controller: "+c.Error, "start it; if it was removed, remove it from controllerAddr")
		} else if c.Error != "" {
			t.problemWithCommand(finding.Controllers, "controller: "+c.Error,
				"start it, or run ", "wheelmq controller remove "+plaintext.ShellWord(c.ID)+t.controllerFlag())
		} else if c.KnowsNoLeader {
			t.problem(finding.Controllers, "the controller at "+c.Address+" has no known leader",
				"check that it can reach the other controllers and was added; if it was removed, remove it from controllerAddr")
		}
	}
	// Different groups may have different controllers.
	for _, g := range t.Groups {
		var own []string
		for _, c := range leaders {
			if slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return slices.Contains(r.controllers, c.Address) }) {
				own = append(own, c.Address)
			}
		}
		if len(own) > 1 {
			t.problem(finding.Controllers, fmt.Sprintf("several controllers lead %s: %s", g.Name, strings.Join(own, " and ")),
				"give all controllers the same controllerDLegerPeers, and all brokers the same controllerAddr")
		}
	}
}

// assessLeaderless leaves one finding about controllers without a leader, which every server reports in its own words.
func (t *Topology) assessLeaderless() {
	var survivors, silent []string
	for _, c := range t.Controllers {
		if c.Error == "" {
			survivors = append(survivors, c.Address)
		} else {
			silent = append(silent, c.Address)
		}
	}
	t.Findings = slices.DeleteFunc(t.Findings, func(f finding.Finding) bool {
		ofController := f.Kind == finding.Controllers && strings.HasPrefix(f.Command, finding.RecoverCommand)
		return ofController || (f.Kind == finding.Replication && strings.HasPrefix(f.Evidence, controller.ErrNoLeader.Error()))
	})
	f := finding.Controllers.Found("the controllers have no leader, so failover is unavailable", "")
	if t.has(finding.NoMajority) {
		f.Kind, f.Severity = finding.NoMajority, finding.Down
		f.Evidence = "sends are rejected, because a majority of the controllers is down or unreachable"
		for _, reported := range t.Findings {
			if reported.Kind == finding.NoMajority {
				f.Brokers = append(f.Brokers, reported.Brokers...)
			}
		}
		t.Findings = slices.DeleteFunc(t.Findings, func(f finding.Finding) bool { return f.Kind == finding.NoMajority })
	}
	f.Cure, f.Command = finding.MajorityRemedy(survivors)
	if len(silent) > 0 {
		f.Evidence += fmt.Sprintf(": no response from %v", strings.Join(silent, ", "))
	}
	t.Findings = append(t.Findings, f)
}

// reportCausesOnce joins what several servers report about the controllers, and corrects what one cannot know.
func (t *Topology) reportCausesOnce() {
	for i := range t.Findings {
		switch f := &t.Findings[i]; {
		case f.Kind == finding.BrokerRejected && f.Severity != finding.Down: // it names its broker
			f.Brokers = nil
		case f.Kind == finding.NoMajority && len(t.leaders()) > 0: // a recovery would replace controllers that are running
			f.Kind, f.Command = finding.Replication, ""
			f.Evidence, f.Cure = "sends are rejected, because this broker cannot reach the leader of the controllers", "check its controllerAddr and its network"
		}
	}
}
