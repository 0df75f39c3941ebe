package node

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/base/kernel"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/store"
)

// shownFindings bounds the findings of one kind in /health and in the metrics.
const shownFindings = 20

// withFindings lists the parts of a report that are not up together with other findings. A fault among these becomes a part.
func withFindings(report health.Report, others []finding.Finding) health.Report {
	var list []finding.Finding
	for _, part := range slices.Sorted(maps.Keys(report.Parts)) {
		explained := slices.ContainsFunc(others, func(cause finding.Finding) bool { return explains(cause, part) })
		if result := report.Parts[part]; result.State != health.Up && !explained {
			f := findingOfPart(part, result)
			f.Severity, f.Command = finding.Severity(result.State), result.Commands
			f.Component = part
			list = append(list, f)
		}
	}
	for _, f := range others {
		if f.Kind == finding.SendsRefused && report.State == health.Down { // a part names the cause
			continue
		}
		list = append(list, f)
		if _, told := report.Parts[string(f.Kind)]; f.Severity.IsFault() && !told && !explains(f, "replication") { // the first is the worst
			report.Add(string(f.Kind), health.Result{State: health.State(f.Severity), Reason: f.Quoting("").Text()})
		}
	}
	for _, refusal := range kernel.Refusals() {
		list = append(list, finding.Sandbox.Found("a sandbox is blocking a system call of this server",
			"allow the call in the unit's SystemCallFilter or the container's profile, then restart the server").Quoting(refusal))
	}
	report.Findings = finding.Arrange(list)
	return report
}

func findingOfPart(part string, result health.Result) finding.Finding {
	evidence := part + ": " + result.Reason
	if result.Restart {
		return finding.NeedsRestart.Found(evidence, "fix the reported error, then restart the server")
	}
	if part == "server" && strings.HasPrefix(result.Reason, errStarting.Error()) {
		return finding.Service.Found(evidence, "wait, because a restart makes recovery start over")
	}
	if part == "store" && strings.Contains(result.Reason, store.MemoryFull) {
		return finding.DiskFull.Found(evidence, store.MemoryRemedy)
	}
	if part == "store" && result.Readable {
		return finding.DiskFull.Found(evidence, "free up or add disk space; wheelmq disk shows what is using it")
	}
	if result.Reason == priority.NoRoomToStage {
		return finding.DiskFilling.Found(evidence, "add disk space, or run wheelmq disk to see how to free some")
	}
	switch part {
	case "store", "retention":
		if result.State == health.Degraded {
			return finding.Retention.Found(evidence, "wheelmq disk shows the disk usage and how to free up space")
		}
	case "replication", "network":
		return finding.Replication.Found(evidence, "start the missing brokers, and check the network between them")
	case "controller":
		if rejected, ok := strings.CutSuffix(result.Reason, ": "+finding.RejectedRemedy); ok {
			return finding.BrokerRejected.Found(rejected, finding.RejectedRemedy)
		}
		return finding.Controllers.Found(evidence, "see the server log for details")
	case "keys", "transfer":
		return finding.Peers.Found(evidence, "make sure that the masters of all broker groups can reach each other")
	case "nameServer":
		return finding.Registration.Found(evidence, "this name server is running; start the masters, or check their network connection to it")
	case "registration":
		return finding.Registration.Found(evidence, "start the name servers, or correct namesrvAddr")
	case "auth", "inner credentials", "tls":
		return finding.Access.Found(evidence, "correct the credentials or the reported file; see the server log for details")
	case "damage", "disk", "tables", "kvConfig":
		return finding.Damage.Found(evidence, "check the disk, and keep a replica connected so that corrupt records are repaired automatically; see the runbook for other cases")
	case "schedule", "timers", "watchdog":
		return finding.Delays.Found(evidence, "fix the reported error; overdue messages are then delivered immediately, but lost ones are reported until the server restarts")
	case "backup":
		return finding.Backup.Found(evidence, "fix the reported error; sends and delayed messages are not affected")
	case "parked":
		return finding.Parked.Found(evidence, "create or fix the topics shown by wheelmq parked list, then run wheelmq parked redrive --all")
	}
	return finding.Service.Found(evidence, "fix the error that the server log shows; if this finding remains, restart the server")
}

const (
	// searchPatience is how long a report waits for the broker's findings, which may need a disk that hangs.
	searchPatience = 2 * time.Second
	// The findings of a broker with more than manyNames consumer groups and topics are used for reuseMs.
	manyNames = 200
	reuseMs   = 10_000
)

// A finder asks the broker for its findings. Callers that come meanwhile share the answer.
type finder struct {
	mu      sync.Mutex
	running chan struct{} // closed when the search ends; nil between searches
	found   []finding.Finding
	untilMs int64
}

func (f *finder) find(slot *brokerSlot) []finding.Finding {
	f.mu.Lock()
	defer f.mu.Unlock()
	if (clock.Real{}).NowMillis() < f.untilMs {
		return f.found
	}
	if f.running == nil {
		f.running = make(chan struct{})
		go f.search(slot)
	}
	running := f.running
	f.mu.Unlock()
	ctx, cancel := calllimit.Context(context.Background(), searchPatience)
	defer cancel()
	var late []finding.Finding
	select {
	case <-running:
	case <-ctx.Done():
		late = append(late, finding.Unchecked.Found("the check of consumer groups and retention is slow, so these findings may be out of date",
			"check the disk and the load of this server"))
	}
	f.mu.Lock()
	return append(late, f.found...)
}

func (f *finder) search(slot *brokerSlot) {
	var found []finding.Finding
	var untilMs int64
	slot.use(func(run *brokerRun) {
		found = run.broker.Findings()
		if len(run.broker.Groups())+len(run.broker.Store().QueueTopics()) > manyNames {
			untilMs = clock.Real{}.NowMillis() + reuseMs
		}
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.found, f.untilMs = found, untilMs
	close(f.running)
	f.running = nil
}

func (n *node) findings() []finding.Finding { return n.diagnose().Findings }

func (n *node) registerFindings() {
	registry := n.metrics
	if !n.cfg.WithoutBroker {
		registry = n.labelled(registry)
	}
	registry.MustRegister(&scrape.Table{
		Labels:  []string{"kind", "severity", "runbook", "consumer_group", "topic"},
		Columns: []scrape.Column{{Name: "wheelmq_findings", Help: "Health findings that this server reports in /health."}},
		Read: func(rows *scrape.Rows) {
			counts := make(map[[5]string]float64)
			for _, f := range finding.Shorten(n.findings(), shownFindings) {
				runbook := path.Base(f.Runbook)
				counts[[...]string{string(f.Kind), string(f.Severity), runbook, plaintext.Label(f.Group), plaintext.Label(f.Topic)}]++
			}
			for labels, count := range counts {
				rows.Add(labels[:], count)
			}
		},
	})
}
