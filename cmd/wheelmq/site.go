package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/text/plural"
)

const forcedSiteWarning = "warning: what only the other site has is lost. If that site still runs, both sites take sends and " +
	"deliver the same timers until it reaches this one: stop it, or keep its clients away"

func promoteSite(ctx context.Context, cmd *cobra.Command, c *admin.Client, force bool) error {
	change, err := c.PromoteSite(ctx, force)
	if err != nil {
		return err
	}
	if err := printResult(cmd, change, func(out *table) { out.siteChange(change, force) }); err != nil {
		return err
	}
	switch missing := strings.Join(change.WithoutStandby, ", "); {
	case change.Err() != nil:
		return fmt.Errorf("not every broker group has moved; repeat the command when this is mended: %w", change.Err())
	case len(change.Groups) == 0:
		return &exitError{exitRefused, errors.New("no standby is registered here: give -n the name servers of the site that is to take over")}
	case missing != "":
		return &exitError{exitDegraded, errors.New("these broker groups have no standby here, and have not moved: " + missing)}
	}
	return nil
}

func (t *table) siteChange(change *admin.SiteChange, force bool) {
	for _, g := range change.Groups {
		switch {
		case g.Error != "":
			t.row(fmt.Sprintf("%s at %s: not promoted: %s", g.BrokerName, g.Address, g.Error))
			continue
		case g.Already:
			t.row(roleLine(&g.Status) + " (as before)")
		default:
			t.row(roleLine(&g.Status))
		}
		if g.InTransit > 0 || g.Draining {
			t.row(fmt.Sprintf("%s has an open transfer: %s on the way to another broker group%s%s", g.BrokerName,
				plural.Count(g.InTransit, "pending message is|pending messages are"), either(g.Draining, ", and it is being drained", ""),
				either(force, "; those that moved last may be lost or doubled", "")))
		}
		t.problems(g.Problems)
	}
	for _, name := range change.WithoutStandby {
		t.row(name + ": no standby")
	}
}
