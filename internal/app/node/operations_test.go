package node_test

import (
	"context"
	"io"
	"sync"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/remoting"
)

// slowOperations holds the channels by which a test steers a slowOperation, by name.
var slowOperations sync.Map

var slowOperation = operations.Define("test-slow", func(ctx context.Context, _ operations.Target, name string) (string, error) {
	steer, _ := slowOperations.Load(name)
	select {
	case err := <-steer.(chan error):
		return "done", err
	case <-ctx.Done():
		close(steer.(chan error))
		return "", ctx.Err()
	}
})

func TestOperation_OutlastsItsRequestsAndEndsWithItsSender(t *testing.T) {
	t.Parallel()
	cfg, log := config.Default(), logrus.New()
	cfg.BindAddress = "127.0.0.1"
	cfg.ListenPort, cfg.NamesrvListenPort = 0, 0
	cfg.HTTPPort = 0
	log.SetOutput(io.Discard)
	i := must(node.Start(t.Context(), node.Config{Config: cfg, Log: log, Test: &node.TestConfig{Memory: true}}))(t)
	defer i.Close(context.Background())
	client := admin.New(admin.Options{NameServers: []string{i.NameServerAddr()}, Timeout: await.Patience})
	defer client.Close()
	groups := func(ctx context.Context) ([]admin.BrokerGroup, error) { return client.BrokerGroups(ctx, nil) }
	view := must((&operations.Cluster{Client: client, Groups: groups}).View(t.Context(), ""))(t)
	requests := func() (n int) {
		for _, e := range i.Control().Exchanges() {
			if e.Code == remoting.Operate {
				n++
			}
		}
		return n
	}
	begin := func(ctx context.Context, name string) (steer, result chan error) {
		steer, result = make(chan error), make(chan error, 1)
		slowOperations.Store(name, steer)
		before := requests()
		go func() {
			_, err := slowOperation.On(ctx, view.Home(), name)
			result <- err
		}()
		await.Until(t, "the sender asks again", func() bool { return requests() >= before+3 })
		return steer, result
	}

	steer, result := begin(t.Context(), "fails")
	steer <- control.ErrTooLate
	assert.ErrorIs(t, <-result, control.ErrTooLate)

	ctx, leave := context.WithCancel(t.Context())
	steer, result = begin(ctx, "is left")
	leave()
	assert.ErrorIs(t, <-result, context.Canceled, "after the sender left")
	<-steer // closed when the operation ends
}
