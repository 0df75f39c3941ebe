package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

// checkPace names what holds back the examined group, or else the readers of the topic, or else any group.
func (e *examiner) checkPace(ctx context.Context, c *admin.Client) {
	switch {
	case e.report.Fault != None:
		return
	case e.Group != "":
		e.namePace(ctx, c, e.Group)
		return
	}
	groups, _ := c.PacedGroups(ctx) // a producer need not be allowed to see groups
	if len(groups) > 0 && e.Topic != "" {
		readers, _ := c.Readers(ctx, e.Topic)
		groups = slices.DeleteFunc(groups, func(group string) bool { return !slices.Contains(readers, group) })
	}
	for _, group := range groups {
		e.namePace(ctx, c, group)
	}
}

// namePace only warns of a pause, because that is an operator's choice.
func (e *examiner) namePace(ctx context.Context, c *admin.Client, group string) {
	lag, err := c.Lag(ctx, group)
	if err != nil {
		e.report.ok(fmt.Sprintf("whether %s is paused or limited was not checked: %v", group, err))
		return
	}
	if lag.Pace == nil {
		return
	}
	resume := "wheelmq groups resume " + plaintext.ShellWord(group)
	if p := lag.Pace.Paused; p != nil {
		e.report.warn(fmt.Sprintf("%s is %s, so its consumers get no message%s: %s", group, admin.PauseText(p), there(p), resume))
	}
	for _, m := range lag.Pace.PausedMembers {
		e.report.warn(fmt.Sprintf("the member %s of %s is %s, so it gets no message%s: %s --member %s",
			plaintext.Line(m.ClientID), group, admin.PauseText(&m), there(&m), resume, plaintext.ShellWord(m.ClientID)))
	}
	if n := lag.Pace.MaxReceiveTPS; n > 0 {
		e.report.ok(fmt.Sprintf("max.receive.tps limits %s to %d a second, and %d wait for their turn", group, n, lag.Lag-lag.InFlight))
	}
}

func there(p *remoting.Pause) string {
	if len(p.OnlyOn) > 0 {
		return " from there"
	}
	return ""
}
