package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/message"
)

// timersTimeout bounds one request; scanning millions of messages is slow.
const timersTimeout = 5 * time.Minute

// adminClient calls the routes below /admin/: on a server or, given name servers, in this process.
type adminClient struct {
	addr, token string
	store       string // directory to read instead, if set
	json        bool
	credentials credentialFlags

	namesrv, broker string
	timeout         time.Duration       // with namesrv
	cluster         *operations.Cluster // of namesrv, once it is used
	leftOut         *leftOut            // set while a command runs
	header          http.Header         // of the last response
}

func (t *adminClient) add(cmd *cobra.Command) {
	t.credentials.add(cmd)
	addServerFlag(cmd)
	cmd.PersistentFlags().StringVar(&t.addr, "http", "127.0.0.1:"+defaultOf("httpPort"), "host:port of the server's HTTP port")
	addTokenFlag(cmd, &t.token)
	cmd.PersistentFlags().BoolVar(&t.json, "json", false, "print the server's answer as JSON")
	cmd.PersistentFlags().StringVarP(&t.namesrv, "namesrv", "n", "",
		"name servers host:port;host:port, in place of --http (or $"+namesrvEnv+", if no server runs on this machine)")
	cmd.PersistentFlags().StringVar(&t.broker, "broker", "", "cover only the broker group of this name")
	cmd.PersistentFlags().Var(newDuration(&t.timeout, admin.DefaultTimeout), "timeout", "with -n, how long a server may be silent")
	cmd.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := locate(cmd); err != nil { // this hook replaces the root's
			return err
		}
		t.leftOut = &leftOut{out: cmd.ErrOrStderr()}
		t.token = adminToken(t.token)
		return t.chooseWay(cmd)
	}
}

// call sends a request and decodes the response into got, unless got is nil.
func (t *adminClient) call(ctx context.Context, method, path string, query url.Values, got any) (body []byte, err error) {
	return t.send(ctx, method, path, query, nil, got)
}

// send is call with a JSON body, unless content is nil.
func (t *adminClient) send(ctx context.Context, method, path string, query url.Values, content, got any) (body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, timersTimeout)
	defer cancel()
	reply, err := t.open(ctx, method, path, query, content)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, reply.Close()) }()
	if body, err = io.ReadAll(reply); err != nil {
		return nil, fmt.Errorf("the answer of %s: %w", t.addr, err)
	}
	if got == nil {
		return body, nil
	}
	if err := json.Unmarshal(body, got); err != nil {
		return nil, fmt.Errorf("cannot decode the response of %s: %w", t.addr, err)
	}
	return body, nil
}

// open sends a request and returns the body of a successful response.
func (t *adminClient) open(ctx context.Context, method, path string, query url.Values, content any) (_ io.ReadCloser, err error) {
	var body []byte
	if content != nil {
		if body, err = json.Marshal(content); err != nil {
			return nil, err
		}
	}
	if t.store != "" {
		return nil, errors.New("--store: a stopped store is read-only: use list, count or find")
	}
	client, scheme, err := t.credentials.tls.httpClient()
	if err != nil {
		return nil, err
	}
	target := scheme + "://" + t.addr + "/admin/" + path
	if t.broker != "" {
		query = maps.Collect(maps.All(query))
		query.Set("broker", t.broker)
	}
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	request, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("--http=%s: %w", t.addr, err)
	}
	if err := t.credentials.authorize(request); err != nil {
		return nil, err
	}
	if t.token != "" {
		request.Header.Set("Authorization", "Bearer "+t.token)
	}
	reply, err := t.do(client, request)
	if err != nil {
		return nil, err
	}
	t.header = reply.Header
	if reply.StatusCode < http.StatusBadRequest {
		var omitted []operations.LeftOut
		_ = json.Unmarshal([]byte(reply.Header.Get(httpapi.LeftOutHeader)), &omitted) // most responses lack it
		t.name(omitted)
		if httpapi.Changes(method, path) {
			t.leftOut.advise(repeatOnlyFor)
		}
		return reply.Body, nil
	}
	body, err = io.ReadAll(reply.Body)
	return nil, errors.Join(refusedHTTP(t.addr, reply.StatusCode, body), err, reply.Body.Close())
}

// unreachableHTTP adds the likely remedy to the error of a request that got no response.
func unreachableHTTP(addr string, err error) error {
	var untrusted *tls.CertificateVerificationError
	var op *net.OpError
	switch {
	case errors.As(err, &untrusted):
		return fmt.Errorf("cannot verify the certificate of %s, check --tls-ca and --tls-server-name: %w", addr, err)
	case errors.As(err, &op) && op.Op == "remote error": // a TLS alert
		return fmt.Errorf("%s refused the TLS handshake, check --tls-cert and --tls-key: %w", addr, err)
	}
	return fmt.Errorf("no server answers at %s, name its HTTP port with --http, or a name server with -n: %w", addr, err)
}

// exitCodes translates the kinds and causes of the API's errors.
var exitCodes = map[string]int{
	"not-found": exitNotFound, "too-late": exitTooLate, "refused": exitRefused, "invalid": exitRefused,
	"unreachable": exitUnreachable, "left-out": exitDown,
}

// refusedHTTP converts an error response into an error with an exit code.
func refusedHTTP(addr string, status int, body []byte) error {
	var said struct{ Error, Kind, Cause string }
	if err := json.Unmarshal(body, &said); err != nil || said.Error == "" {
		return fmt.Errorf("what answers at %s with status %d is not the HTTP port of a server", addr, status)
	}
	err := errors.New(said.Error)
	if status == http.StatusUnauthorized {
		err = fmt.Errorf("%w (pass --access-key and --secret-key, or --token)", err)
	}
	if said.Cause == "incomplete-id" {
		return fmt.Errorf("%w, or name the group with --broker", err)
	}
	code, known := exitCodes[cmp.Or(said.Cause, said.Kind)]
	if !known {
		return err
	}
	return &exitError{code, err}
}

// show prints an answer as JSON, or as a table for people. It then fails if a broker group was left out.
func (t *adminClient) show(cmd *cobra.Command, body []byte, err error, print func(out *table)) error {
	if err != nil {
		return err
	}
	if t.json {
		if len(body) == 0 {
			body = []byte("{}\n")
		}
		_, err := plaintext.JSON(cmd.OutOrStdout()).Write(body)
		return cmp.Or(err, t.leftOut.take())
	}
	return cmp.Or(printTable(cmd.OutOrStdout(), print), t.leftOut.take())
}

func (t *table) pending(page *control.PendingPage) {
	heads := []string{"ID", "DUE", "TOPIC", "MESSAGE ID", "KEYS", "WAITS FOR"}
	if slices.ContainsFunc(page.Pending, func(p control.Pending) bool { return p.Properties[message.PropertyTimerName] != "" }) {
		heads = append(heads, "TIMER KEY")
	}
	t.row(heads...)
	for _, p := range page.Pending {
		due, waits := instantText(p.DueMs), "its instant"
		switch {
		case p.Orphaned != "":
			waits = "being parked: its topic was deleted"
		case p.Properties[message.PropertyTimerPaused] != "":
			due, waits = "paused", "its resumption"
		case p.Level > 0:
			waits = "delay level " + strconv.Itoa(p.Level)
		}
		cells := []string{p.ID, due, p.Topic, p.MsgID, p.Keys, waits, p.Properties[message.PropertyTimerName]}
		t.row(cells[:len(heads)]...)
	}
	switch {
	case page.AtLeast:
		t.row("over "+strconv.FormatInt(page.Total, 10), "in all, wheelmq timers count counts them")
	case page.Total > 0 || (page.Next == "" && len(page.Pending) == 0):
		t.row(strconv.FormatInt(page.Total, 10), "in all")
	}
	t.pageEnd(page.Unread, page.Next)
}

func (t *table) pageEnd(unread int64, next string) {
	if unread > 0 {
		t.row(number(unread), "unreadable, see the server's log")
	}
	if next != "" {
		t.row("more:", "--after="+next)
	}
}
