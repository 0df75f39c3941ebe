package node

import (
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"slices"
)

// Health returns the health of the instance.
func (i *Instance) Health() health.Report {
	report := i.diagnose()
	for i, f := range report.Findings {
		report.Findings[i] = f.Quoting("").Anonymous()
	}
	report.Findings = finding.Shorten(report.Findings, shownFindings)
	return report
}

// diagnose is Health with all findings and their quotes.
func (i *Instance) diagnose() health.Report {
	var found []finding.Finding
	if n := i.current(); n != nil {
		found = slices.Concat(connectionFindings(i.budget), n.certificateFindings(), n.settingFindings(), n.finder.find(&n.slot))
		if n.member != nil && n.cfg.EnableControllerMode {
			found = append(found, replicaFindings(new(n.member.Status()))...)
		}
		if n.namesrv != nil {
			found = append(found, n.namesrv.Findings()...)
		}
	}
	return withFindings(i.report((*health.Registry).Report, health.Down), found)
}

// Live reports the parts that only a restart brings back. A starting server counts as live.
func (i *Instance) Live() health.Report { return i.report((*health.Registry).Live, health.Up) }

type reporter struct{ i *Instance }

// Report implements console.Reporter.
func (r reporter) Report() health.Report { return r.i.Health() }

// Ready implements console.Reporter.
func (r reporter) Ready() health.Report { return r.i.report((*health.Registry).Ready, health.Down) }

// Live implements console.Reporter.
func (r reporter) Live() health.Report { return r.i.Live() }

// report queries the running node. If there is none, it reports the state without.
func (i *Instance) report(ask func(*health.Registry) health.Report, without health.State) health.Report {
	i.mu.RLock()
	n, down, starting := i.node, i.down, i.starting
	i.mu.RUnlock()
	if n != nil {
		return i.stalls.reportOr(func() health.Report { return n.report(ask, without) })
	}
	if stalled := i.stalls.report(); starting == nil && stalled.State != health.Up {
		return stalled // the stop waits for that loop
	}
	result := health.Result{State: without}
	if without != health.Up {
		result.Reason = "stopped"
		if down != nil {
			result.Reason = down.Error()
		}
		if starting != nil {
			result.Reason += ": " + starting.startStep() + "; clients will be served when this step completes"
		}
	}
	report := health.Report{State: health.Up, Parts: make(map[string]health.Result)}
	report.Add("server", result)
	return report
}

// report joins the checks of the node and of its broker. A broker between two runs has the state without.
func (n *node) report(ask func(*health.Registry) health.Report, without health.State) health.Report {
	report := ask(n.health)
	open := n.slot.use(func(run *brokerRun) {
		for part, result := range ask(run.health).Parts {
			report.Add(part, result)
		}
	})
	if !open && !n.cfg.WithoutBroker && without != health.Up {
		report.Add("store", health.Result{State: without, Reason: "reopening as a slave: " + n.startStep()})
	}
	return report
}

func lostKVConfig() health.Result {
	return health.Result{State: health.Degraded, Reason: "kvConfig.json was corrupt at startup: the KV configuration is empty"}
}
