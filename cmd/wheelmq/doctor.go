package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin/doctor"
)

func doctorCommand() *cobra.Command {
	var f askFlags
	var topic, group string
	cmd := &cobra.Command{
		Use: "doctor [TOPIC]", Short: "Troubleshoot servers, clients or a topic",
		Args: cobra.MaximumNArgs(1),
		Long: "Perform the same steps as a client: resolve and query the name server, fetch the topic's route, and connect to the broker's\n" +
			"advertised address. Then list the findings of all servers, most severe first, each with a suggested fix and a runbook.\n" +
			"Specify a topic to see only the findings that affect its clients. Inconsistencies between broker groups are also reported.\n\n" +
			"Exit codes: 0 clients are being served, 3 the topic does not exist, 9 only some broker groups have a master or none is writable,\n" +
			"6 any other problem, 1 invalid option. Without a topic, the exit code is 0 for a standby site that is replicating.",
		Example: "  wheelmq doctor --namesrv mq.example.com:9876 orders",
	}
	f.add(cmd)
	cmd.Flags().StringVarP(&topic, "topic", "t", "", "topic to check")
	cmd.Flags().StringVarP(&group, "group", "g", "", "check for permission to consume the topic as this consumer group, instead of permission to send")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		topic, err := oneTopic(topic, args)
		if err != nil {
			return err
		}
		way, err := f.options()
		if err != nil {
			return err
		}
		if group != "" && topic == "" {
			return errors.New("--group requires a topic")
		}
		ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		report := doctor.Examine(ctx, doctor.Options{
			NameServers: way.NameServers, Topic: topic, Group: group, Timeout: f.timeout, Dialer: way.Dialer, InContainer: inContainer(),
		})
		addContextToCures(cmd, report.Findings)
		for i, s := range report.Steps {
			report.Steps[i].Says = withContext(cmd, s.Says, s.Command)
			report.Sentence = withContext(cmd, report.Sentence, s.Command)
		}
		if err := printResult(cmd, &report, func(out *table) { out.diagnosis(&report) }); err != nil {
			return err
		}
		switch report.Fault {
		case doctor.None:
			if len(report.WithoutMaster) > 0 {
				return &exitError{exitDown, fmt.Errorf("%s: no master; run wheelmq cluster", strings.Join(report.WithoutMaster, ", "))}
			}
			return nil
		case doctor.TopicInDoubt, doctor.NoSends:
			return &exitError{exitDown, errors.New(report.Sentence)}
		case doctor.TopicMissing:
			return &exitError{exitNotFound, errors.New(report.Sentence)}
		}
		return &exitError{exitUnreachable, errors.New(report.Sentence)}
	}
	return cmd
}

// oneTopic is the topic that a flag or the first word names.
func oneTopic(flag string, args []string) (string, error) {
	switch {
	case len(args) == 0:
		return flag, nil
	case flag != "" && flag != args[0]:
		return "", fmt.Errorf("conflicting topics: %q and --topic %q", args[0], flag)
	}
	return args[0], nil
}

// diagnosis begins with the steps that have failed, because they may cause the findings.
func (t *table) diagnosis(r *doctor.Report) {
	steps := func(verdict string, ok, warning bool) {
		for _, s := range r.Steps {
			if s.OK == ok && s.Warning == warning && !s.Finding {
				t.row(verdict, s.Says)
			}
		}
	}
	steps("ERROR", false, false)
	t.findings(r.Findings)
	steps("warning", true, true)
	steps("ok", true, false)
	if r.Fault == doctor.None {
		t.row("", r.Sentence)
	}
}
