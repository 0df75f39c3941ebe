package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

func (t *Topology) problem(kind finding.Kind, what, remedy string) {
	t.problemWithCommand(kind, what, remedy, "")
}

// problemWithCommand adds a finding whose cure ends with a wheelmq controller command.
func (t *Topology) problemWithCommand(kind finding.Kind, what, remedy, command string) {
	f := kind.Found(what, remedy+command)
	f.Command = command
	t.Findings = append(t.Findings, f)
}

// assess compares the servers' answers. It finds what no single server can see, and adds what each reports.
func (t *Topology) assess(compared ...finding.Finding) {
	t.Findings = append(t.Findings, compared...)
	t.Findings = slices.DeleteFunc(t.Findings, t.isReportedByItsBroker)
	switch {
	case len(t.Groups) > 0, t.has(finding.NoMajority):
	case t.has(finding.BrokerRejected):
		t.problem(finding.NoMaster, "no broker is registered, and no empty one is elected while a broker with messages is rejected", finding.RejectedRemedy)
	default:
		t.problem(finding.NoMaster, "no broker is registered",
			"start one, or check /health on a running broker; brokers that are waiting for a master appear here with --controller")
	}
	for _, g := range t.Groups {
		slices.SortFunc(g.Replicas, func(a, b *Replica) int { return cmp.Compare(a.BrokerID, b.BrokerID) })
		masters := g.where(func(r *Replica) bool { return r.Role == replica.Master })
		for _, r := range g.Replicas {
			r.compareWith(masters)
		}
		if len(masters) > 1 || !t.lacksMajority(g) {
			t.assessMasters(g, masters)
		}
		for _, r := range g.Replicas {
			if r.Error == "" || !t.lacksMajority(g) {
				t.assessReplica(r, len(masters) > 0)
			}
		}
		t.spareRunningBrokers(g)
		t.assessSettings(g)
	}
	t.assessControllers()
	t.reportCausesOnce()
	arranged, advised := finding.Arrange(t.Findings), make(map[string]bool)
	t.Findings = []finding.Finding{}
	for _, f := range arranged {
		if f.Command != "" && advised[f.Command] { // several servers miss the same one
			continue
		}
		advised[f.Command] = true
		t.Findings = append(t.Findings, f)
		p := replica.Problem{State: health.Degraded, What: f.Text(), Remedy: f.Cure, Command: f.Command}
		// Scripts wait for a cluster without problems, and a parked message must not hold up a rolling upgrade.
		betweenServers := f.Kind == finding.Replication || f.Kind == finding.NoMaster || len(f.Brokers) == 0
		if f.Severity == finding.Down || (f.Severity == finding.Degraded && betweenServers) {
			p.State = health.State(f.Severity)
			t.Problems = append(t.Problems, p)
		} else {
			t.Notes = append(t.Notes, p)
		}
	}
}

// controllerFlag completes a wheelmq controller command, which by default asks this machine.
func (t *Topology) controllerFlag() string {
	if leaders := t.leaders(); len(leaders) == 1 {
		return " -a " + plaintext.ShellWord(leaders[0].Address)
	}
	return " -a CONTROLLERS"
}

func (t *Topology) forgetCommand(group string, brokers ...*Replica) string {
	words := []string{"wheelmq controller forget", plaintext.ShellWord(group)}
	for _, r := range brokers {
		words = append(words, fmt.Sprint(r.BrokerID))
	}
	return strings.Join(words, " ") + t.controllerFlag()
}

// spareRunningBrokers corrects a master's advice to forget a slave. The master sees only that the slave is not connected.
func (t *Topology) spareRunningBrokers(g *ReplicaGroup) {
	for _, r := range g.where(func(r *Replica) bool { return r.Error == "" && r.Role == replica.Slave }) {
		forget := fmt.Sprintf("wheelmq controller forget %s %d ", plaintext.ShellWord(g.Name), r.BrokerID)
		for i := range t.Findings {
			if f := &t.Findings[i]; strings.HasPrefix(f.Command, forget) {
				f.Cure, f.Command = "fix the problems that this broker reports", ""
			}
		}
	}
}

func (g *ReplicaGroup) where(match func(*Replica) bool) []*Replica {
	return slices.DeleteFunc(slices.Clone(g.Replicas), func(r *Replica) bool { return !match(r) })
}

func addresses(list []*Replica, separator string) string {
	addrs := collect.Map(list, func(r *Replica) string { return r.Address })
	return strings.Join(addrs, separator)
}

func (r *Replica) compareWith(masters []*Replica) {
	const maxGap = 256 << 20 // the default of haMaxGapNotInSync
	if len(masters) == 1 && r.Error == "" {
		r.LagBytes = max(0, masters[0].MaxOffset-r.MaxOffset)
	} else if r.Standby && r.Upstream != nil {
		r.LagBytes = r.Upstream.LagBytes
	}
	if !r.controlled {
		r.InSync = r.Role == replica.Master || (r.Upstream != nil && r.Upstream.InSync && r.LagBytes < maxGap)
	}
}

func (t *Topology) assessMasters(g *ReplicaGroup, masters []*Replica) {
	answering := g.where(func(r *Replica) bool { return r.Error == "" })
	electable := g.where(func(r *Replica) bool { return r.controlled && r.InSync })
	copying := g.where(func(r *Replica) bool { return r.MasterAddress != "" && r.Follows() })
	routed := g.where(func(r *Replica) bool { return r.routed })
	outranked := g.where(func(r *Replica) bool { return r.Outranked.Generation > 0 })
	switch none := g.Name + " has no master that responds"; {
	case len(routed) > 0 && routed[0].refused(): // the master answers, but tells nothing
	case len(masters) > 1:
		lowest := slices.MinFunc(masters, func(a, b *Replica) int { return a.Compare(&b.Status) })
		remedy := fmt.Sprintf("if that persists, stop %s, which is only at %s", lowest.Address, lowest.Term())
		if slices.ContainsFunc(masters, func(r *Replica) bool { return r.Cluster != lowest.Cluster }) {
			remedy = "stop one of them, or give it another brokerName" // the rank of a stranger means nothing
		}
		t.problem(finding.NoMaster, fmt.Sprintf("%s has several masters: %s", g.Name, addresses(masters, " and ")), remedy)
	case len(masters) == 1 && masters[0].controlled && !masters[0].elected:
		t.problem(finding.NoMaster, fmt.Sprintf("%s acts as master of %s, but the controller has replaced it", masters[0].Address, g.Name),
			"check its connection to the controllers")
	case len(masters) == 1 && !masters[0].routed:
		t.problem(finding.NoMaster, fmt.Sprintf("the name server does not know %s as master of %s", masters[0].Address, g.Name),
			"check that broker's namesrvAddr")
	case len(masters) == 1:
	case g.standsBy() && len(copying) > 0: // the master is at the other site
	case len(outranked) > 0 && outranked[0].Outranked.By == finding.ByRestoredCopy:
		t.problem(finding.NoMaster, fmt.Sprintf("a restored copy has taken over the backup of %s in generation %d",
			g.Name, outranked[0].Outranked.Generation), finding.RestoredCopyRemedy)
		t.Findings[len(t.Findings)-1].Runbook = finding.RunbookURL("backup-behind")
	case len(outranked) > 0:
		t.problem(finding.NoMaster, fmt.Sprintf("%s has failed over to another site in generation %d, according to %s",
			g.Name, outranked[0].Outranked.Generation, outranked[0].Outranked.By), replica.ReturnRemedy)
	case g.standsBy():
		t.problem(finding.NoMaster, g.Name+" has only a standby here, which cannot reach a master",
			"start the master, or check the link to it; only if its whole site is lost, run wheelmq promote --site --force")
	case slices.ContainsFunc(answering, func(r *Replica) bool { return r.elected && len(r.Problems) > 0 }):
		t.problem(finding.NoMaster, g.Name+" has an elected broker that has not become master", "fix the problems that this broker reports")
	case len(electable) > 0:
		remedy := "start " + addresses(electable, " or ") + ": no other broker is known to have every message"
		if len(answering) == 0 {
			t.problemWithCommand(finding.NoMaster, none, remedy+"; if you have drained and retired the broker group, run ", t.forgetCommand(g.Name, g.Replicas...))
			return
		}
		t.problem(finding.NoMaster, none, remedy)
	case len(copying) > 0: // a forced promotion could make a second master
		t.problem(finding.NoMaster, fmt.Sprintf("%s, but %s is connected to %s", none, copying[0].Address, copying[0].MasterAddress),
			"add this name server to that master's namesrvAddr, and check its brokerIP1")
	case len(answering) > 0 && answering[0].Mode != replica.Controlled:
		longest := slices.MaxFunc(answering, func(a, b *Replica) int { return cmp.Compare(a.MaxOffset, b.MaxOffset) })
		t.problem(finding.NoMaster, none,
			"start the master; if it is lost, run wheelmq promote --force "+plaintext.ShellWord(longest.Address))
	case len(routed) > 0:
		t.problem(finding.NoMaster, fmt.Sprintf("clients are told that %s is at %s, but no master responds there", g.Name, routed[0].Address),
			"if that broker is healthy, correct its brokerIP1 or advertise; otherwise restart it")
		t.Findings[len(t.Findings)-1].Runbook = finding.RunbookURL("cannot-connect") // it is registered, so its address is the likely cause
	default:
		t.problem(finding.NoMaster, none, "start the master, and the controllers if the group has them")
	}
}

func (t *Topology) assessReplica(r *Replica, hasMaster bool) {
	switch {
	case r.refused():
	case r.Error != "" && r.controlled:
		t.problemWithCommand(finding.ServerDown, r.BrokerName+": "+r.Error, "start it; if it is permanently gone, run ", t.forgetCommand(r.BrokerName, r))
	case r.Error != "":
		t.problem(finding.ServerDown, r.BrokerName+": "+r.Error, "start it, or check its brokerIP1")
	case hasMaster && !r.InSync && !r.learner && len(r.Problems) == 0:
		t.problem(finding.Replication, fmt.Sprintf("%s is not in sync and %d bytes behind", r.label(), r.LagBytes),
			"wait if the lag is decreasing; otherwise check its log")
	}
	for _, f := range append(findingsOf(finding.Replication, r.Problems...), r.findings...) {
		f.Brokers = []string{r.label()}
		t.Findings = append(t.Findings, f)
	}
}
