package main

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestGroups_ShowTheRetryLimitThatApplies(t *testing.T) {
	l := newOutcomeLab(t)
	l.join("*")
	l.expect(0, "warning: remoting push consumers use their own retry limit", "groups set billing --max-retries 2")
	l.expect(0, "retries: set by each client, 16 by default (gRPC and HTTP consumers: at most 2)", "groups billing")
	l.run("groups set billing --set retry.limit.enforced=true")
	l.expect(0, "retries: at most 2 dead letters:", "groups billing")
	l.run("lanes open billing gray")
	l.expect(0, "retry.limit.enforced=true", "groups billing_gray")
}

func TestResetAndPurge_NameTheRetriesThatRemain(t *testing.T) {
	l := newOutcomeLab(t)
	l.join("*")
	l.produce("orders", 0, 3, "TAGS:a")
	l.consume("orders", "*", 2)
	l.produce("%RETRY%billing", 0, 1, "RETRY_TOPIC:orders")
	l.consume("%RETRY%billing", "*", 0)
	l.produce("%RETRY%billing", 0, 1, "RETRY_TOPIC:orders")
	const reset, skip = "offsets reset billing orders --to latest --yes", "offsets reset billing %RETRY%billing --to latest --yes"
	const drop = "timers cancel --topic %RETRY%billing --property 'RETRY_TOPIC=orders'"
	l.expect(0, "billing has 2 waiting retries, which a reset does not skip to drop those of this topic: wheelmq "+drop, reset)
	l.expect(0, "1 that are due to skip them: wheelmq "+skip, reset)
	l.expect(0, "2 waiting retries; to drop those of this topic: wheelmq timers cancel --property 'RETRY_TOPIC=orders'", "topics purge orders --yes")
	l.expect(0, "still have 1 due retry", "topics purge orders --yes")
	l.run(strings.ReplaceAll(drop, "'", "")+" --yes", skip)
	assert.Equal(t, l.row().Retrying, 0)
}

func TestReset_NamesPoppedMessagesInABackoff(t *testing.T) {
	l := newOutcomeLab(t)
	l.join("*")
	l.produce("orders", 0, 3, "TAGS:a")
	l.pop(false, time.Hour, remoting.ChangeMessageInvisibleTime)
	const reset = "offsets reset billing orders --to latest --yes"
	l.expect(0, "billing has 3 popped messages in a retry backoff", reset)
	l.run("groups retry billing")
	l.await(reset, "3 that are due")
	l.run("offsets reset billing %RETRY%billing_orders --to latest --yes")
	assert.Equal(t, l.row().Retrying, 0)
}

func TestTopicsCreate_WarnsOfAShrinkAndNamesItsUndo(t *testing.T) {
	t.Parallel()
	l, _, _ := newOrdersLab(t)
	l.expect(0, "", "topics create orders --queues 3")
	l.await("send orders x --queue 2", "SEND_OK")
	l.expect(0, "hides 1 message from consumers; to undo that, run wheelmq topics set orders --queues 3 --", "topics create orders --queues 1 --yes")
	l.expect(0, "", "topics set orders --queues 3")
	l.expect(0, "exported 1 stored", "export orders")
}

func TestAgrees(t *testing.T) {
	ask := func(ctx context.Context, in io.Reader) bool {
		var cmd cobra.Command
		cmd.SetIn(in)
		cmd.SetErr(io.Discard)
		return agrees(ctx, &cmd, "Cancel 5 messages?")
	}
	assert.True(t, ask(t.Context(), strings.NewReader("y\n")))
	assert.False(t, ask(t.Context(), strings.NewReader("\n")))

	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	silent, user := io.Pipe()
	defer user.Close()
	assert.False(t, ask(interrupted, silent))
}
