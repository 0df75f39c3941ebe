package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/internal/text/plural"
)

// checkLanes names the lanes that make messages wait: those of the examined group, or else all.
func (e *examiner) checkLanes(ctx context.Context, c *admin.Client) {
	if e.report.Fault != None {
		return
	}
	lanes, err := c.KnownLanes(ctx, e.Group, true)
	if err != nil {
		e.report.ok(fmt.Sprintf("the lanes were not checked: %v", err))
	}
	for _, l := range lanes {
		subject := fmt.Sprintf("the lane %s of %s", l.Name, l.Base)
		args := plaintext.ShellWord(l.Base) + " " + plaintext.ShellWord(l.Name)
		switch {
		case l.Warning() != "":
			e.report.warn(l.Warning())
		case len(l.OpenOn) > 0:
			e.report.warn(fmt.Sprintf("%s is open only on %s: run wheelmq lanes open %s, or close it",
				subject, strings.Join(l.OpenOn, ", "), args))
		case l.State == lane.Open && l.Members == 0 && l.Waiting > 0:
			e.report.warn(fmt.Sprintf("%s has no member and keeps %s from %s: start a consumer of the group %s, or run wheelmq lanes close %s",
				subject, l.WaitingText(), l.Base, l.Group, args))
		case l.State != lane.Open && (l.Members > 0 || l.Group == e.Group) && !l.Former:
			e.report.warn(fmt.Sprintf("%s is closed, so the group %s gets no message: wheelmq lanes open %s", subject, l.Group, args))
		case l.State == lane.Closing:
			e.report.ok(fmt.Sprintf("%s is handing over %s and %s", subject,
				l.WaitingText(), plural.Count(l.Retries, "retry|retries")))
		case l.State == lane.Open:
			e.report.ok(fmt.Sprintf("%s is open: the group %s gets the messages with WMQ_LANE=%s", subject, l.Group, l.Name))
		}
	}
}
