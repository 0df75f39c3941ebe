package wheelmqtest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/health"
)

// operationTimeout bounds the start and each operation on the server.
const operationTimeout = 2 * time.Minute

// Broker is a running test server. Its methods are safe for concurrent use, but they report errors with Fatalf, so
// call them from the test's goroutine.
type Broker struct {
	t        TB
	setup    *setup
	instance *wheelmq.Instance
	logs     logs
}

// Start starts a server and stops it when the test ends.
func Start(t TB, opts ...Option) *Broker {
	t.Helper()
	s, err := newSetup(opts)
	if err != nil {
		t.Fatalf("wheelmqtest: %v", err)
	}
	mq := &Broker{t: t, setup: s}
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	// Many test servers run at once, so one event loop each is enough.
	mq.instance, err = wheelmq.Start(ctx, wheelmq.Config{Config: s.config, Log: newLogger(&mq.logs), Test: &s.test, EventLoops: 1})
	if err != nil {
		t.Fatalf("wheelmqtest: %v\n%s", err, mq.logs.String())
	}
	t.Cleanup(mq.finish)
	if err := mq.create(ctx); err != nil {
		t.Fatalf("wheelmqtest: %v", err)
	}
	return mq
}

// create creates the topics and groups named in the options.
func (mq *Broker) create(ctx context.Context) error {
	for _, topic := range mq.setup.topics {
		if err := mq.Control().CreateTypedTopic(ctx, topic.name, topic.queues, topic.messageType); err != nil {
			return err
		}
	}
	for _, group := range mq.setup.groups {
		if err := group.create(ctx, mq.Control()); err != nil {
			return err
		}
	}
	return nil
}

func (g newGroup) create(ctx context.Context, c *control.Control) error {
	switch {
	case g.parent != "":
		return c.CreateLiteGroup(ctx, g.name, g.parent, g.maxRetry)
	case g.ordered:
		return c.CreateOrderedGroup(ctx, g.name, g.maxRetry)
	}
	return c.CreateGroup(ctx, g.name, g.maxRetry)
}

// finish closes the server and logs diagnostics if the test failed.
func (mq *Broker) finish() {
	mq.t.Helper()
	differences := mq.Differences()
	exchanges := control.ExchangeTable(mq.Exchanges())
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	if err := mq.instance.Close(ctx); err != nil {
		mq.t.Logf("wheelmqtest: close: %v", err)
	}
	mq.logDifferences(differences)
	if mq.t.Failed() {
		mq.t.Logf("wheelmqtest: the last exchanges:\n%s", exchanges)
		mq.t.Logf("wheelmqtest: the server's log:\n%s", mq.logs.String())
	}
}

// logDifferences logs the differences that could change a test's result on RocketMQ.
func (mq *Broker) logDifferences(list []Difference) {
	mq.t.Helper()
	list = slices.DeleteFunc(list, func(d Difference) bool { return d.Benign })
	if len(list) > 0 {
		mq.t.Logf("wheelmqtest: the test relied on what RocketMQ 5.5.0 does not do:\n%s", differenceTable(list))
	}
}

// NameServerAddr returns the host:port that remoting clients use as their name server.
func (mq *Broker) NameServerAddr() string { return mq.instance.NameServerAddr() }

// BrokerAddr returns the broker's host:port, which clients learn from the name server.
func (mq *Broker) BrokerAddr() string { return mq.instance.BrokerAddr() }

// GRPCAddr returns the host:port that gRPC clients use as their endpoint.
func (mq *Broker) GRPCAddr() string { return mq.instance.GRPCAddr() }

// HTTPAddr returns the host:port that serves /test/, /health and /metrics.
func (mq *Broker) HTTPAddr() string { return mq.instance.HTTPAddr() }

// Health returns the state of the server and its parts.
func (mq *Broker) Health() health.Report { return mq.instance.Health() }

// Control returns the underlying API, whose methods return errors instead of failing the test.
func (mq *Broker) Control() *control.Control { return mq.instance.Control() }

// must fails the test on an error.
func (mq *Broker) must(what string, err error) {
	if err != nil {
		mq.t.Helper()
		mq.t.Fatalf("wheelmqtest: %s: %v", what, err)
	}
}

// within runs a step with a real-time limit.
func (mq *Broker) within(what string, limit time.Duration, step func(context.Context) error) {
	mq.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	mq.must(what, step(ctx))
}

// Restart stops the server as SIGTERM would and starts it on the same ports. Clients reconnect.
func (mq *Broker) Restart() {
	mq.t.Helper()
	mq.within("restart", operationTimeout, mq.instance.Restart)
}

// Kill simulates a power cut and starts the server on the same ports. Connections break without a reply. Acknowledged
// messages that were not yet flushed are lost, as with RocketMQ's ASYNC_FLUSH; SyncFlush prevents that.
func (mq *Broker) Kill() {
	mq.t.Helper()
	mq.within("kill", operationTimeout, mq.instance.Kill)
}

// Clear prepares a shared server for the next test. It lets listeners finish and then removes all messages, including pending ones,
// retries, dead letters and open transactions, and all fault rules. Clients stay connected, topics, groups and the clock stay,
// and offsets continue to rise.
func (mq *Broker) Clear() {
	mq.t.Helper()
	mq.logDifferences(mq.Differences())
	mq.within("clear", operationTimeout, mq.Control().Clear)
}

// Reset empties the server and recreates the topics and groups of the options. Offsets start at 0 again. Consumers take a few
// seconds to reconnect, so prefer Clear.
func (mq *Broker) Reset() {
	mq.t.Helper()
	mq.within("reset", operationTimeout, func(ctx context.Context) error {
		if err := mq.instance.Reset(ctx); err != nil {
			return err
		}
		return mq.create(ctx)
	})
}

// Snapshot saves messages, topics, groups, offsets and the virtual time under a name.
func (mq *Broker) Snapshot(name string) {
	mq.t.Helper()
	mq.within(fmt.Sprintf("snapshot %q", name), operationTimeout,
		func(ctx context.Context) error { return mq.instance.Snapshot(ctx, name) })
}

// Restore returns the server to a snapshot. A snapshot can be restored many times.
func (mq *Broker) Restore(name string) {
	mq.t.Helper()
	mq.within(fmt.Sprintf("restore %q", name), operationTimeout, func(ctx context.Context) error { return mq.instance.Restore(ctx, name) })
}
