package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/text/duration"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/remoting"
)

type topicsFlags struct {
	askFlags
	all   bool
	lite  liteFlag
	after string
	limit int
}

func topicsCommand() *cobra.Command {
	var f topicsFlags
	cmd := &cobra.Command{
		Use: "topics [TOPIC]", Short: "List, describe and manage topics",
		Long: "List the topics on all registered brokers, or show the queues of one topic.\n" +
			"For a LITE topic, the output includes a page of its lite topics. TOPIC may be a light queue, such as %LMQ%news.\n\n" + askCodes,
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if slices.ContainsFunc([]string{"lite", "after", "limit"}, cmd.Flags().Changed) && len(args) == 0 {
			return errors.New("--lite, --after and --limit require a TOPIC")
		}
		return cobra.MaximumNArgs(1)(cmd, args)
	}
	f.add(cmd)
	cmd.Flags().BoolVarP(&f.all, "all", "a", false, "include system, retry and dead-letter topics")
	cmd.Flags().Var(&f.lite, "lite", "show this lite topic of TOPIC, with its subscribers")
	cmd.Flags().StringVar(&f.after, "after", "", "list the lite topics of TOPIC after this name")
	cmd.Flags().IntVar(&f.limit, "limit", 20, "number of lite topics of TOPIC per page")
	cmd.MarkFlagsMutuallyExclusive("lite", "after")
	cmd.RunE = f.asking(func(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
		switch {
		case len(args) == 0:
			return topicList(ctx, cmd, c, f.all)
		case f.lite != "":
			return f.liteTopic(ctx, cmd, c, args[0])
		}
		return f.topicQueues(ctx, cmd, c, args[0])
	})
	cmd.AddCommand(f.createTopic(), f.purgeTopic(), f.deleteTopic())
	cmd.AddCommand(asSet(f.createTopic(), "topic", "wheelmq topics set audit --set reserve.time=90d"))
	return cmd
}

// askCodes is the help text for the exit codes of the query commands.
const askCodes = "Exit codes: 0 success, 3 no such topic, consumer group or message, 5 request rejected, 6 server unreachable,\n" +
	"9 a broker group was unavailable, 1 other error."

func topicList(ctx context.Context, cmd *cobra.Command, c *admin.Client, all bool) error {
	bar := asked(cmd)
	topics, err := c.Topics(ctx, bar.show)
	bar.end()
	if err != nil {
		return err
	}
	if !all {
		topics = slices.DeleteFunc(topics, func(t admin.Topic) bool { return t.Kind != admin.KindUser })
	}
	return printResult(cmd, operations.NonNil(topics), func(out *table) {
		heads := []string{"TOPIC", "KIND", "QUEUES", "PERM", "TYPE", "MESSAGES", "NEWEST", "BROKERS"}
		dedups := slices.ContainsFunc(topics, func(t admin.Topic) bool { return t.Dedup != nil })
		if dedups {
			heads = append(heads, "DEDUP WINDOW", "DROPPED")
		}
		last := lastColumn(slices.ContainsFunc(topics, func(t admin.Topic) bool { return attributesText(t.Attributes) != "" }))
		out.row(last.after("ATTRIBUTES", heads...)...)
		for _, t := range topics {
			queues := strconv.Itoa(int(t.ReadQueues))
			if t.ReadQueues != t.WriteQueues {
				queues += " read, " + strconv.Itoa(int(t.WriteQueues)) + " write"
			}
			columns := []string{
				t.Name, t.Kind, queues, t.Perm, orDash(t.Type), number(t.Messages), instantOrDash(t.LastMs), strings.Join(t.Brokers, " "),
			}
			if t.Dedup != nil {
				columns = append(columns, windowText(t.Dedup), number(t.Dedup.Dropped))
			} else if dedups {
				columns = append(columns, "-", "-")
			}
			out.row(last.after(attributesText(t.Attributes), columns...)...)
		}
	})
}

// shortDuration omits the zeros at the end of a duration.
func shortDuration(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

func windowText(d *remoting.TopicDedup) string {
	text := shortDuration(time.Duration(d.WindowMs) * time.Millisecond)
	if d.Retries {
		text += ", including retries"
	}
	return text
}

type topicDetails struct {
	Topic  string        `json:"topic"`
	Queues []admin.Queue `json:"queues"`
	Groups []string      `json:"groups"` // current and former consumers

	Dedup *remoting.TopicDedup `json:"dedup,omitempty"`
	Lite  *parentDetails       `json:"lite,omitempty"`

	Retention  *remoting.TopicRetention `json:"retention,omitempty"`
	Attributes []attribute.Setting      `json:"attributes,omitempty"`
}

func (f *topicsFlags) topicQueues(ctx context.Context, cmd *cobra.Command, c *admin.Client, topic string) error {
	if err := checkLiteRows("limit", f.limit); err != nil {
		return err
	}
	stats, err := c.TopicStats(ctx, topic)
	if err != nil {
		return err
	}
	groups, err := c.Readers(ctx, topic)
	if err != nil {
		return err
	}
	parent, err := f.parent(ctx, cmd, c, topic)
	if err != nil {
		return err
	}
	attributes, err := c.TopicAttributes(ctx, topic)
	return printAnswer(cmd, topicDetails{topic, stats.Queues, groups, stats.Dedup, parent, stats.Retention, attributes}, err, func(out *table) {
		out.row("BROKER", "QUEUE", "MIN", "MAX", "MESSAGES", "NEWEST")
		for _, q := range stats.Queues {
			out.row(q.Broker, strconv.Itoa(int(q.ID)), number(q.Min), number(q.Max), number(q.Max-q.Min), instantOrDash(q.LastMs))
		}
		out.row("consumer groups:", orDash(strings.Join(groups, " ")))
		out.attributes(attributes)
		out.retention(stats.Retention)
		if stats.Dedup != nil {
			out.row("dedup window:", windowText(stats.Dedup))
			out.row("duplicates dropped:", number(stats.Dedup.Dropped))
		}
		if parent != nil {
			out.parent(parent)
		}
	})
}

func (f *askFlags) createTopic() *cobra.Command {
	var queues int32
	var kind, perm, window, expiration string
	var retries bool
	cmd := &cobra.Command{Use: "create TOPIC", Short: "Create a topic on every broker, or update an existing one", Args: cobra.ExactArgs(1)}
	cmd.Flags().Int32VarP(&queues, "queues", "q", admin.NewTopicQueues, "number of queues per broker; if omitted, an existing topic is unchanged")
	cmd.Flags().StringVar(&kind, "type", "",
		"NORMAL, FIFO, DELAY, TRANSACTION, PRIORITY, LITE or MIXED (needs enableMixedMessageType); the proxy enforces it")
	cmd.Flags().StringVar(&perm, "perm", "", "rw, r (read-only), w (write-only) or none; if omitted, an existing topic is unchanged")
	cmd.Flags().StringVar(&expiration, "lite-expiration", "", "how long to keep a lite topic after its last message, from 1m to 30d, or never")
	cmd.Flags().StringVar(&window, "dedup-window", "", "deduplication window for WMQ_DEDUP_KEY, from 1s to 7d; topics default to 10m")
	cmd.Flags().BoolVar(&retries, "dedup-retries", false, "deduplicate a client's automatic send retries; --dedup-retries=false disables this")
	cmd.Flags().BoolP("yes", "y", false, "has no effect, because this command does not prompt")
	var others attributeFlags
	others.add(cmd, "message.ttl=1h")
	cmd.RunE = f.asking(func(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
		if queues < 1 {
			return fmt.Errorf("--queues=%d: expected at least 1, because a topic without queues cannot accept messages", queues)
		}
		if !cmd.Flags().Changed("queues") {
			queues = 0
		}
		attributes := make(attribute.Values)
		if kind != "" {
			attributes["message.type"] = strings.ToUpper(kind)
		}
		if cmd.Flags().Changed("dedup-window") {
			if _, err := duration.Parse(window); err != nil {
				return fmt.Errorf("--dedup-window=%s: %w", window, err)
			}
			// A comma would end the attribute, and a duration reads the same without it.
			attributes["dedup.window"] = strings.ReplaceAll(window, ", ", " ")
		}
		if cmd.Flags().Changed("dedup-retries") {
			attributes["dedup.retries"] = strconv.FormatBool(retries)
		}
		if cmd.Flags().Changed("lite-expiration") {
			minutes, err := expirationAttribute(expiration)
			if err != nil {
				return err
			}
			attributes["lite.topic.expiration"] = minutes
		}
		values, err := others.with(topic.Attributes(), attributes)
		if err != nil {
			return err
		}
		change := admin.TopicChange{Queues: queues, Perm: strings.ToLower(perm), Attributes: values}
		change.Reordered = sync.OnceFunc(func() {
			cmd.PrintErrln("wheelmq: warning: the topic's keys move to other queues, so new messages can overtake unconsumed ones")
		})
		p := put{cmd: cmd, kind: "topic", name: args[0], list: c.TopicNames}
		change.Check = p.check
		// A prompt would hang the scripts that run on a terminal, and a shrink can be undone.
		var before int32
		change.Shrinks = func(from int32, _ int64) error {
			before = from
			return nil
		}
		change.Created = func(broker string) { p.lacking = append(p.lacking, broker) }
		hidden, err := c.ChangeTopic(ctx, args[0], change)
		if hidden > 0 {
			cmd.PrintErrf("wheelmq: warning: the reduced queue count hides %s from consumers; to undo that, run wheelmq topics set %s --queues %d%s\n",
				plural.Count(hidden, "message"), plaintext.ShellWord(args[0]), before, sameServer(cmd))
		}
		if err != nil {
			return nameKnown(err, topic.Attributes())
		}
		return p.print(map[string]any{"hidden": hidden})
	})
	return cmd
}

// pendingAfterDeletion says what becomes of the delayed messages of a deleted topic.
const pendingAfterDeletion = "pending messages will not be delivered, even if the topic is recreated. " +
	"They are parked when they become due, and recurring messages end"

func (f *askFlags) deleteTopic() *cobra.Command {
	var sure bool
	cmd := &cobra.Command{
		Use: "delete TOPIC", Short: "Delete a topic and all its messages", Args: cobra.ExactArgs(1),
		Long: "Delete a topic and all its messages.\n\nIts " + pendingAfterDeletion + ".\nIf backupTo is set, its messages " + stayInBackup + ".",
	}
	cmd.Flags().BoolVar(&sure, "yes", false, "confirm the deletion")
	cmd.RunE = f.asking(func(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
		if !sure {
			return errors.New("all messages of " + args[0] + " would be lost: pass --yes; its " + pendingAfterDeletion)
		}
		err := c.DeleteTopic(ctx, args[0])
		return printAnswer(cmd, map[string]string{"deleted": args[0]}, err, func(out *table) {
			out.row(args[0], "was deleted")
			cmd.PrintErrln("note: the topic's " + pendingAfterDeletion)
		})
	})
	return cmd
}
