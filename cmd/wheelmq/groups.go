package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

func groupsCommand() *cobra.Command {
	var f askFlags
	cmd := &cobra.Command{
		Use: "groups [GROUP]", Short: "List, describe and manage consumer groups",
		Args: cobra.MaximumNArgs(1),
		Long: "List the consumer groups, or show the members, subscriptions and former members of one group.\n\n" + askCodes,
	}
	f.add(cmd)
	cmd.RunE = f.asking(func(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
		if len(args) > 0 {
			return groupDetails(ctx, cmd, c, args[0])
		}
		return groupList(ctx, cmd, c)
	})
	cmd.AddCommand(f.createGroup(), f.deleteGroup(), f.pauseGroup(), f.resumeGroup(), f.skipMessage(), f.retryGroup())
	cmd.AddCommand(asSet(f.createGroup(), "consumer group", "wheelmq groups set billing --set max.receive.tps=1000"))
	return cmd
}

func groupList(ctx context.Context, cmd *cobra.Command, c *admin.Client) error {
	bar := asked(cmd)
	groups, err := c.Groups(ctx, bar.show)
	bar.end()
	return printAnswer(cmd, operations.NonNil(groups), err, func(out *table) {
		last := lastColumn(slices.ContainsFunc(groups, func(g admin.Group) bool { return attributesText(g.Attributes) != "" }))
		out.row(last.after("ATTRIBUTES", "GROUP", "MEMBERS", "MODE", "TOPICS", "LAG", "IN FLIGHT", "DELAYED", "DEAD LETTERS")...)
		for _, g := range groups {
			topics := collect.Map(g.Subscriptions, func(s admin.Subscription) string { return s.Topic })
			if g.Lite != nil && !slices.Contains(topics, g.Lite.Parent) {
				topics = append(topics, g.Lite.Parent)
			}
			out.row(last.after(attributesText(g.Attributes), g.Name, strconv.Itoa(len(g.Members)), consumeMode(&g),
				orDash(strings.Join(topics, " ")), number(g.Lag), number(g.InFlight),
				waitingText(g.Delayed), number(g.Dead))...)
		}
	})
}

var consumeTypes = map[string]string{"CONSUME_PASSIVELY": "push", "CONSUME_ACTIVELY": "pull", "CONSUME_POP": "pop"}

// consumeMode describes how a group consumes.
func consumeMode(g *admin.Group) string {
	var words []string
	switch {
	case !g.Consuming:
		words = append(words, "disabled")
	case g.Refused != nil:
		words = append(words, "access denied")
	case len(g.Members) == 0:
		words = append(words, "offline")
	}
	if kind, ok := consumeTypes[g.ConsumeType]; ok {
		if kind == "pull" && g.Pops {
			kind = "simple"
		}
		words = append(words, kind)
	}
	if g.Lite != nil {
		words = append(words, liteMode(g.Lite))
	}
	if d := g.LaneOf(); d.Base != "" {
		words = append(words, laneMode(d))
	}
	if g.MessageModel == "BROADCASTING" {
		words = append(words, "broadcast")
	}
	if g.Orderly {
		words = append(words, "ordered")
	}
	if g.Pace != nil {
		words = append(words, g.Pace.String())
	}
	return orDash(strings.Join(words, ", "))
}

func groupDetails(ctx context.Context, cmd *cobra.Command, c *admin.Client, name string) error {
	g, err := c.Group(ctx, name)
	if err != nil {
		return err
	}
	if g.FormerMembers, err = c.FormerMembers(ctx, name); err != nil {
		return err
	}
	g.Lanes, err = c.KnownLanes(ctx, name, true)
	return printAnswer(cmd, &g, err, func(out *table) {
		out.row("mode:", consumeMode(&g))
		if g.Lite != nil {
			out.row("lite parent:", g.Lite.Parent)
		}
		out.row("lag:", number(g.Lag))
		out.row("in flight:", number(g.InFlight))
		for _, topic := range slices.Sorted(maps.Keys(g.Delayed)) {
			out.row("delayed:", number(g.Delayed[topic]), topic)
		}
		out.row("retries:", retryLimitText(&g))
		if g.RetryDelays != "" {
			out.row("retry delays:", g.RetryDelays)
		}
		if g.ClientsLimitRetries() || (len(g.Members) == 0 && g.Lite == nil && !g.RetryLimitEnforced && g.MaxRetries != clientRetries) {
			out.row("note:", ownLimitNote(g.Name))
		}
		out.row("dead letters:", number(g.Dead))
		out.laneNotes(g.Lanes)
		out.attributes(g.Attributes)
		for _, m := range g.Members {
			out.row("member:", m.ClientID, m.Addr, m.Language)
			out.memberSettings(m.Own)
		}
		out.pausedMembers(g.Pace)
		for _, s := range g.Subscriptions {
			out.row("wants:", s.Topic, s.Text, s.Type)
		}
		out.obstacle(g.Refused)
		if len(g.FormerMembers) > 0 {
			out.row()
			out.row("FORMER MEMBER", "ADDRESS", "JOINED", "LEFT")
		}
		for _, m := range g.FormerMembers {
			out.row(m.ClientID, m.Addr, instantText(m.JoinedMs), instantText(m.LeftMs))
		}
	})
}

// clientRetries is the default limit of the Java and Go push consumers.
const clientRetries = 16

// retryLimitText says which retry limit applies to the group's members.
func retryLimitText(g *admin.Group) string {
	limit := either(g.MaxRetries < 0, "unlimited", "at most "+strconv.Itoa(int(g.MaxRetries)))
	if g.ClientsLimitRetries() {
		return fmt.Sprintf("set by each client, %d by default (gRPC and HTTP consumers: %s)", clientRetries, limit)
	}
	return limit
}

func ownLimitNote(group string) string {
	return "remoting push consumers use their own retry limit; to override it, run wheelmq groups set " + plaintext.ShellWord(group) +
		" --set " + subscription.RetryLimitEnforced + "=true"
}

// memberSettings prints what a member has announced, if the members of its group differ.
func (t *table) memberSettings(own *admin.MemberSettings) {
	if own == nil {
		return
	}
	t.row("  consumes:", orDash(consumeTypes[own.ConsumeType])+", "+strings.ToLower(own.MessageModel))
	for _, s := range own.Subscriptions {
		t.row("  subscription:", s.Topic, s.Text, s.Type)
	}
}
