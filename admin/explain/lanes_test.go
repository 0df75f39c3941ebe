package explain

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestInLane_TellsTheBaseWhetherItMayStillGetTheMessage(t *testing.T) {
	for end, claim := range map[string]lane.Claim{
		"if the lane closes without consuming it":    {Base: "G"},
		"still handing over its unconsumed messages": {Base: "G", Closed: true},
		"of its lane gray":                           {Base: "G", Closed: true, Settled: true},
	} {
		x := explainer{h: historyOf([]admin.Message{record("T", 0, message.PropertyLane, "gray")})}
		x.h.lanes = laneFacts{claims: []lane.Claim{claim}, known: true}
		var base admin.Group
		base.Name = "G"
		g, _ := x.inLane(x.h.replay("G"), &base)
		assert.True(t, g.State == OtherLane && strings.HasSuffix(g.Says, end), g)
	}
}

// After a cluster has grown, the new broker has seen neither the lane nor its base read the topic.
func TestInLane_UnlistedTopic(t *testing.T) {
	for name, c := range map[string]struct {
		closed             bool
		readers, groups    []string
		laneSays, baseSays string // empty if the message is the group's
	}{
		"an open lane has the message":             {readers: []string{"L"}, groups: []string{"L"}, baseSays: "leaves it to the consumer group L"},
		"so it has if only its base is a reader":   {readers: []string{"G"}, groups: []string{"L"}, baseSays: "leaves it to the consumer group L"},
		"a closed lane has left it to the base":    {closed: true, readers: []string{"G", "L"}, laneSays: "was closed before it read the topic"},
		"the lane of another service is not named": {readers: []string{"other"}, laneSays: "is the lane gray of G"},
	} {
		t.Run(name, func(t *testing.T) {
			x := explainer{h: historyOf([]admin.Message{record("T", 0, message.PropertyLane, "gray")})}
			x.h.lanes.known = true
			assert.EqualSlices(t, x.h.lanes.keep([]lane.Claim{{Group: "L", Base: "G", Closed: c.closed, Unlisted: true}}, c.readers), c.groups)
			declared := []attribute.Setting{{Name: "lane.of", Value: "G"}, {Name: "lane.name", Value: "gray"}}
			for details, says := range map[*admin.Group]string{{Name: "L", Attributes: declared}: c.laneSays, {Name: "G"}: c.baseSays} {
				g, kept := x.inLane(x.h.replay(details.Name), details)
				assert.Equal(t, kept, says != "", g)
				assert.True(t, strings.HasPrefix(g.Says, says), g)
			}
		})
	}
}

// A dead letter that is resent to the base is the base's, whoever has the record in the topic.
func TestInLane_LeavesTheBaseItsOwnRetry(t *testing.T) {
	x := explainer{h: historyOf([]admin.Message{record("T", 0, message.PropertyLane, "gray"), record("%RETRY%G", 0)})}
	x.h.lanes = laneFacts{claims: []lane.Claim{{Base: "G"}}, known: true}
	var base admin.Group
	base.Name = "G"
	g, kept := x.inLane(x.h.replay("G"), &base)
	assert.False(t, kept, g)
}

func TestHandOver_ConcernsOnlyItsBaseOnceTheOriginalIsGone(t *testing.T) {
	records := []admin.Message{
		record("T", 0, message.PropertyLane, "gray"),
		record("%RETRY%failing", 1),
		record("T", 1, message.PropertyLane, "gray", message.PropertyFor, "base"),
	}
	h := historyOf(records)
	assert.True(t, h.reaches(h.replay("other")), "with the original")

	x := explainer{h: historyOf(records[1:])}
	for group, want := range map[string]bool{"base": true, "failing": true, "other": false} {
		assert.Equal(t, x.h.reaches(x.h.replay(group)), want, group)
	}
	// The explainer has no client, so a request to the broker would fail the test.
	lanes, err := x.findLanes(t.Context(), nil)
	assert.NoError(t, err)
	assert.Len(t, lanes, 0)
}
