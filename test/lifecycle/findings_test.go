package lifecycle

import (
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

const getFindings = 9053

// assertNoFindings checks that correct applications and routine maintenance raise no false alarm.
func (s *scenario) assertNoFindings() {
	if peer.TargetKind() == peer.Real {
		return
	}
	ofMachine := func(f finding.Finding) bool {
		return f.Kind == finding.DiskFilling || f.Kind == finding.Sandbox || f.Kind == finding.Unchecked
	}
	for _, master := range s.masters {
		response := wire.Dial(s.t, master.Addr).MustCall(s.t, getFindings, nil, nil)
		list := slices.DeleteFunc(require.JSON[[]finding.Finding](s.t, response.Body), ofMachine)
		assert.Len(s.t, list, 0, "findings of %s", master.Addr)
	}
}
