package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// chooseWay decides between a server's HTTP port and the name servers. Without either flag it keeps to the HTTP port of
// this machine, unless nothing listens there and the environment names name servers.
func (t *adminClient) chooseWay(cmd *cobra.Command) error {
	if err := refuseEmpty(cmd, "namesrv", "broker"); err != nil {
		return err
	}
	given := cmd.Flags().Changed("http")
	switch {
	case t.store != "" && t.namesrv+t.broker != "":
		return errors.New("--store reads one stopped store: it takes neither --namesrv nor --broker")
	case !given && t.store == "" && t.namesrv == "" && os.Getenv(namesrvEnv) != "" && nobodyListens(t.addr):
		t.namesrv = os.Getenv(namesrvEnv)
	}
	return nil
}

func nobodyListens(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, admin.DefaultTimeout)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// connect returns the cluster of the name servers. Its connections last as long as the program.
func (t *adminClient) connect() (*operations.Cluster, error) {
	if t.cluster != nil {
		return t.cluster, nil
	}
	client, err := (&askFlags{namesrv: t.namesrv, timeout: t.timeout, credentials: t.credentials}).client()
	if err != nil {
		return nil, err
	}
	t.cluster = clusterOf(client, t.token)
	return t.cluster, nil
}

// clusterOf returns the broker groups that the name servers of a client list.
func clusterOf(client *admin.Client, token string) *operations.Cluster {
	groups := func(ctx context.Context) ([]admin.BrokerGroup, error) { return client.BrokerGroups(ctx, nil) }
	return &operations.Cluster{Client: client, Groups: groups, Token: token}
}

// do sends a request to the server's HTTP port, or serves it here with the brokers that the name servers list.
func (t *adminClient) do(client *http.Client, request *http.Request) (*http.Response, error) {
	if t.namesrv == "" {
		reply, err := client.Do(request)
		if err != nil {
			return nil, &exitError{exitUnreachable, unreachableHTTP(t.addr, err)}
		}
		return reply, nil
	}
	cluster, err := t.connect()
	if err != nil {
		return nil, err
	}
	r := &recorder{header: make(http.Header), status: http.StatusOK}
	httpapi.InProcess(cluster, clock.Real{}).ServeHTTP(r, request)
	return &http.Response{StatusCode: r.status, Header: r.header, Body: io.NopCloser(&r.Buffer)}, nil
}

// recorder is an http.ResponseWriter that keeps the response.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *recorder) Header() http.Header    { return r.header }
func (r *recorder) WriteHeader(status int) { r.status = status }

// name tells the user of groups that are left out.
func (t *adminClient) name(groups []operations.LeftOut) {
	for _, g := range groups {
		t.leftOut.add(g.Broker, errors.New(g.Reason))
	}
}

// refuseBroker refuses --broker for a command that covers only the server at --http.
func (t *adminClient) refuseBroker(cmd *cobra.Command) error {
	if t.broker != "" {
		return fmt.Errorf("--broker needs --namesrv: over HTTP, wheelmq %s covers the one server that it asks", cmd.Name())
	}
	return nil
}
