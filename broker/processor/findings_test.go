package processor_test

import (
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestFindings_FitAFrame(t *testing.T) {
	t.Parallel()
	many := slices.Repeat([]finding.Finding{finding.UnreadAtRisk.Found("", "")}, 120_000)
	var ex remoting.Exchange
	require.NoError(t, processor.Findings(func() []finding.Finding { return many }, "", nil)[0].Handler(&ex))
	assert.True(t, len(ex.Reply.Body) < remoting.MaxFrameLength, "%d bytes", len(ex.Reply.Body))
}
