package node

import (
	"testing"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestFindingOfPart_ANameServerThatRefusesRoutesRuns(t *testing.T) {
	assert.Contains(t, findingOfPart("nameServer", health.Result{}).Cure, "this name server is running")
}

func TestWithFindings_AServerThatIsStartingIsNotToldToRestart(t *testing.T) {
	i := &Instance{down: errStarting}
	report := withFindings(i.report((*health.Registry).Ready, health.Down), nil)
	assert.Contains(t, report.Findings[0].Cure, "wait")
}

func TestWithFindings_ThePartNamesTheLargestLoss(t *testing.T) {
	t.Parallel()
	losses := []finding.Finding{finding.UnreadDeleted.Found("many", ""), finding.UnreadDeleted.Found("one", "")}
	report := withFindings(health.Report{State: health.Up, Parts: make(map[string]health.Result)}, losses)
	assert.Equal(t, report.Parts["unread-deleted"].Reason, "many")
}

func TestFindingOfPart_TimersWithoutRoomToStageLeadToTheDisk(t *testing.T) {
	assert.Contains(t, findingOfPart("timers", health.Result{State: health.Degraded, Reason: priority.NoRoomToStage}).Cure, "wheelmq disk")
}
