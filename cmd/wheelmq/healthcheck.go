package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

type healthcheckFlags struct {
	addr        string
	path        string
	timeout     time.Duration
	json        bool
	credentials credentialFlags
	nameServers []string // of a context that has no HTTP port
}

func healthcheckCommand() *cobra.Command {
	var f healthcheckFlags
	cmd := &cobra.Command{
		Use: "healthcheck", Short: "Check the health of a running server", Args: noArgs,
		Long: `Check the health of a running server through its HTTP port, and report any unhealthy components.
Intended for container health checks. Exit codes: 0 up or degraded, 1 down or unreachable.
With a context of name servers, check those of its servers that run on this machine, or all if none does.
In WheelMQ's images, check every server of the container, whatever its HTTP port is.`,
		Example: "  wheelmq healthcheck\n  wheelmq healthcheck --path /ready --http 127.0.0.1:9878",
	}
	cmd.Flags().SortFlags = false
	cmd.Flags().StringVar(&f.addr, "http", "127.0.0.1:"+defaultOf("httpPort"), "address of the server's HTTP port")
	cmd.Flags().StringVar(&f.path, "path", "/health",
		"/health: all components; /ready: components that serve clients; /live: failures that require a restart")
	cmd.Flags().Var(newDuration(&f.timeout, 5*time.Second), "timeout", "how long to wait for a response")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the raw JSON response")
	f.credentials.add(cmd)
	addServerFlag(cmd)
	cmd.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		err := chooseServer(cmd, args) // this hook replaces the root's
		if notHTTP, ok := errors.AsType[*notHTTPError](err); ok && contextOf(cmd) != "" {
			f.nameServers, err = strings.Split(notHTTP.hostPorts, ";"), nil
		}
		return err
	}
	cmd.RunE = f.run
	return cmd
}

func (f *healthcheckFlags) run(cmd *cobra.Command, _ []string) error {
	if f.nameServers == nil {
		return f.checkOwn(cmd)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
	defer cancel()
	var failures []error
	for _, nameServer := range ownServers(ctx, f.nameServers) {
		err := f.useHTTPPortOf(cmd.Context(), nameServer)
		if err == nil {
			cmd.PrintErrln(oneLine("server: " + f.addr + " (context " + contextOf(cmd) + ")"))
			err = f.check(cmd)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %v", nameServer, err)) // drops the exit code, as check does
		}
	}
	return errors.Join(failures...)
}

// checkOwn checks the servers of this container, unless the user has chosen an address or none has announced itself.
func (f *healthcheckFlags) checkOwn(cmd *cobra.Command) error {
	if cmd.Flags().Changed("http") || f.addr != cmd.Flag("http").DefValue {
		return f.check(cmd)
	}
	addrs, err := announcedHTTPAddrs()
	if err == nil && len(addrs) == 0 {
		return f.check(cmd)
	}
	for _, f.addr = range addrs {
		err = errors.Join(err, f.check(cmd))
	}
	return err
}

// useHTTPPortOf selects the server that a name server is part of.
func (f *healthcheckFlags) useHTTPPortOf(ctx context.Context, nameServer string) error {
	dialer, err := f.credentials.dialer()
	if err != nil {
		return err
	}
	c := admin.New(admin.Options{Dialer: dialer, Timeout: f.timeout})
	defer c.Close()
	settings, err := settingsAt(ctx, c, nameServer, remoting.GetNamesrvConfig)
	if err != nil {
		return fmt.Errorf("%w; to check a server that is still starting, pass --http HOST:PORT", err)
	}
	if settings["httpPort"] == "" {
		return errors.New("this name server does not report the HTTP port of a broker: specify one as --http HOST:PORT")
	}
	f.addr = net.JoinHostPort(hostOf(nameServer), settings["httpPort"])
	return nil
}

// check prints the health of the server at f.addr.
func (f *healthcheckFlags) check(cmd *cobra.Command) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
	defer cancel()
	report, body, err := f.ask(ctx)
	if err != nil {
		return fmt.Errorf("healthcheck: %v", err) // drops the exit code, because a container's health check must exit with 1
	}
	if f.json {
		fmt.Fprintln(cmd.OutOrStdout(), strings.TrimSpace(string(body)))
	} else {
		describe(cmd, report)
	}
	if !hasBroker(report) && f.path == "/health" && !f.json {
		cmd.PrintErrf("no broker runs at %s, so this result does not cover any brokers; wheelmq cluster lists them\n", f.addr)
	}
	if report.State == health.Down {
		return errors.New("the server is down")
	}
	return nil
}

// ask returns the server's report, and the report's JSON.
func (f *healthcheckFlags) ask(ctx context.Context) (report health.Report, body []byte, err error) {
	if _, _, err := net.SplitHostPort(f.addr); err != nil {
		return report, nil, fmt.Errorf("--http=%q: expected host:port: %w", f.addr, err)
	}
	if !strings.HasPrefix(f.path, "/") {
		return report, nil, fmt.Errorf("--path=%q: expected a path such as /health", f.path)
	}
	status, body, err := httpRequest{addr: f.addr, path: f.path}.read(ctx, &f.credentials)
	switch unanswered, _ := errors.AsType[*url.Error](err); {
	case unanswered != nil:
		err = unanswered // without the advice to use -n, which this command lacks
	case err != nil:
	case status != http.StatusOK && status != http.StatusServiceUnavailable:
		err = fmt.Errorf("%s%s: %d %s", f.addr, f.path, status, http.StatusText(status))
	case json.Unmarshal(body, &report) != nil || report.State == "":
		err = fmt.Errorf("%s%s is not a WheelMQ health report: %.100q", f.addr, f.path, body)
	}
	return report, body, err
}

func hasBroker(report health.Report) bool { return report.Parts["store"].State != "" }

// describe prints the state, the parts that are not up, and the other findings.
func describe(cmd *cobra.Command, report health.Report) {
	out := cmd.OutOrStdout()
	fmt.Fprintln(out, report.State)
	for _, part := range slices.Sorted(maps.Keys(report.Parts)) {
		if result := report.Parts[part]; result.State != health.Up {
			fmt.Fprintf(out, "  %s is %s: %s\n", part, result.State, oneLine(withContext(cmd, result.Reason, result.Commands)))
		}
	}
	for _, f := range report.Findings {
		if !f.Severity.IsFault() {
			fmt.Fprintf(out, "  %s: %s\n", f.Severity, plaintext.Line(f.Text()))
		}
	}
}
