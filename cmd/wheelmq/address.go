package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/internal/text/typedlist"
	"github.com/wheelmq/wheelmq/remoting"
)

// addressFlags are the flags that say where a cluster is. A command has some of them.
var addressFlags = []string{"server", "http", "namesrv"}

// ownPaths begin the URLs that a user may copy from a browser or a script.
var ownPaths = []string{"", "console", "admin", "api", "health", "metrics", "rocketmq"}

func addServerFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().StringP("server", "s", "", "a name server, or the HTTP port of any server, as host:port or URL")
}

// An address leads to a cluster.
type address struct {
	hostPorts string // several only for name servers
	scheme    string // http or https for an HTTP port; "" if it is not known yet
}

// parseAddress reads a URL, or a list of host:port in which a host alone has the name server's port.
func parseAddress(text string) (address, error) {
	if strings.Contains(text, "://") {
		return parseURL(strings.TrimSpace(text))
	}
	list := typedlist.Split(text)
	for i, item := range list {
		if !strings.Contains(item, ":") {
			list[i] = net.JoinHostPort(item, defaultOf("namesrvListenPort"))
		}
		if _, _, err := net.SplitHostPort(list[i]); err != nil || strings.ContainsAny(item, "/@") {
			return address{}, errAddress
		}
	}
	if len(list) == 0 {
		return address{}, errAddress
	}
	return address{hostPorts: strings.Join(list, ";")}, nil
}

var errAddress = errors.New("expected host:port, or a URL such as http://host:9878")

func parseURL(text string) (address, error) {
	u, err := url.Parse(text)
	if err != nil { // the text of err could show a password
		return address{}, errAddress
	}
	port := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	first, _, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
	switch {
	case port == "" || u.Hostname() == "":
		return address{}, errAddress
	case u.User != nil:
		return address{}, errors.New("the URL must not contain credentials: use --access-key, or save them with wheelmq context add")
	case !slices.Contains(ownPaths, first):
		return address{}, fmt.Errorf("the URL path %q is not supported: specify the server's own port", u.Path)
	}
	return address{hostPorts: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port)), scheme: u.Scheme}, nil
}

// locate fills the flags of a command that calls servers from its context and its address, in whichever form that is.
func locate(cmd *cobra.Command) error {
	if cmd.Flag("context") == nil {
		return nil
	}
	if err := applyContext(cmd); err != nil {
		return err
	}
	given := changedFlags(cmd, addressFlags)
	if len(given) > 1 {
		return fmt.Errorf("--%s and --%s are mutually exclusive: specify only one address", given[0], given[1])
	}
	if len(given) == 0 {
		return nil
	}
	flag, text := given[0], flagText(cmd, given[0])
	if flag != "server" && !strings.Contains(text, "://") {
		return nil
	}
	at, err := parseAddress(text)
	if err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	cmd.Flag(flag).Changed = false
	if err := cmd.Flag(flag).Value.Set(cmd.Flag(flag).DefValue); err != nil {
		return err
	}
	return withExitCode(at.fillFlags(cmd))
}

func changedFlags(cmd *cobra.Command, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !hasFlag(cmd, name) || !cmd.Flag(name).Changed })
}

// flagText returns the value of a flag, or "" if the command lacks it.
func flagText(cmd *cobra.Command, name string) string {
	if flag := cmd.Flag(name); flag != nil {
		return flag.Value.String()
	}
	return ""
}

// hasFlag reports whether a command has a flag of this name, and not only another spelling.
func hasFlag(cmd *cobra.Command, name string) bool {
	flag := cmd.Flag(name)
	return flag != nil && flag.Name == name
}

// A notHTTPError rejects the address of a command that cannot work through name servers.
type notHTTPError struct{ hostPorts, command string }

func (e *notHTTPError) Error() string {
	return fmt.Sprintf("%s is a name server, or does not respond to HTTP: wheelmq %s requires the HTTP port of one server, as --http HOST:PORT",
		e.hostPorts, e.command)
}

// fillFlags sets --http or --namesrv.
func (a address) fillFlags(cmd *cobra.Command) error {
	flags := cmd.Flags()
	if a.scheme == "https" {
		if err := flags.Set("tls", "true"); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*admin.DefaultTimeout)
	defer cancel()
	if a.scheme == "" && !a.isHTTP(ctx, credentialsOf(cmd), hasFlag(cmd, "namesrv")) {
		if !hasFlag(cmd, "namesrv") {
			return &notHTTPError{a.hostPorts, cmd.Name()}
		}
		return flags.Set("namesrv", a.hostPorts)
	}
	if hasFlag(cmd, "http") {
		return flags.Set("http", a.hostPorts)
	}
	nameServers, err := nameServersAt(cmd, a.hostPorts)
	if err != nil {
		return err
	}
	return flags.Set("namesrv", nameServers)
}

// isHTTP reports whether an HTTP server answers. With preferRemoting, a port that also serves a name server does not count.
// What else is wrong with the address, the command finds out.
func (a address) isHTTP(ctx context.Context, credentials *credentialFlags, preferRemoting bool) bool {
	dialer, err := credentials.dialer()
	if err != nil || strings.Contains(a.hostPorts, ";") {
		return false
	}
	probing, cancel := context.WithTimeout(ctx, admin.DefaultTimeout)
	defer cancel()
	conn, err := dialer.Dial(probing, a.hostPorts)
	if err != nil {
		return false
	}
	defer conn.Close()
	// An HTTP server waits for the end of a line before it refuses a frame.
	answer, err := conn.Exchange(probing, remoting.GetBrokerClusterInfo, new(remoting.ExtWriter), []byte("\r\n"))
	if err == nil && answer.Code == remoting.Success {
		return !preferRemoting && a.runsBroker(ctx, credentials)
	}
	_, _, err = httpRequest{addr: a.hostPorts, path: httpauth.NameServersPath}.read(ctx, credentials)
	return err == nil
}

// runsBroker keeps the health of a lone name server from passing for the health of its cluster.
func (a address) runsBroker(ctx context.Context, credentials *credentialFlags) bool {
	report, _, err := (&healthcheckFlags{addr: a.hostPorts, path: "/health", credentials: *credentials}).ask(ctx)
	return err == nil && hasBroker(report)
}

// nameServersAt asks an HTTP port for its name servers.
func nameServersAt(cmd *cobra.Command, addr string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*admin.DefaultTimeout)
	defer cancel()
	request := httpRequest{addr: addr, path: httpauth.NameServersPath, token: adminToken(flagText(cmd, "token"))}
	status, body, err := request.read(ctx, credentialsOf(cmd))
	switch {
	case err != nil:
		return "", err
	case status == http.StatusNotFound:
		return "", fmt.Errorf("%s does not report its name servers: specify one with -n", addr)
	case status != http.StatusOK:
		return "", refusedHTTP(addr, status, body)
	}
	return strings.TrimSpace(string(body)), nil
}
