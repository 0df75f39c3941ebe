// Package docs generates requests.md from the router tables, differences.md from the register of
// differences, properties.md from the table of properties, and configuration.md from the keys.
package docs

import (
	"cmp"
	_ "embed" // for configuration.md.in
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/controller"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/namesrv"
	"github.com/wheelmq/wheelmq/remoting"
)

// Table is one server's router table.
type Table struct {
	Title  string
	Routes []*remoting.Route
}

// Tables assembles a broker on a temporary store, a name server and a controller and returns their tables.
func Tables() (tables []Table, err error) {
	log := logrus.New()
	log.SetOutput(io.Discard)
	dir, err := os.MkdirTemp("", "wheelmq-docs-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	cfg := config.Default()
	cfg.StorePathRootDir = dir
	differences, err := difference.NewSet("")
	if err != nil {
		return nil, err
	}
	b, err := broker.New(broker.Options{
		Config: cfg, Clock: clock.Real{}, WireClock: clock.Real{}, Log: log, Metrics: prometheus.NewRegistry(),
		Health: health.NewRegistry(), Differences: differences,
	})
	if err != nil {
		return nil, err
	}
	if err := b.Start(); err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, b.Close()) }()
	ns := namesrv.New(namesrv.Options{WireClock: clock.Real{}, Log: log, Differences: differences})
	return []Table{
		{"Name server", remoting.NewRouter(ns.Routes(), remoting.RouterOptions{Log: log}).Routes()},
		{"Broker", b.Router().Routes()},
		{"Controller", remoting.NewRouter(controller.New(controller.Options{Config: cfg}).Routes(), remoting.RouterOptions{}).Routes()},
	}, nil
}

// Compat renders docs/reference/requests.md.
func Compat(tables []Table) string {
	var s strings.Builder
	s.WriteString("# Request codes\n\nGenerated from the router tables by `make docs`. " +
		"A refused request gets code 3 (REQUEST_CODE_NOT_SUPPORTED), or 1 where RocketMQ answers 1, " +
		"with the reason in the remark. An unlisted one gets code 3.\n")
	for _, t := range tables {
		fmt.Fprintf(&s, "\n## %s\n\n| code | name | status | since RocketMQ | tested by |\n|---|---|---|---|---|\n", t.Title)
		for _, r := range t.Routes {
			fmt.Fprintf(&s, "| %d | %s | %s | %s | %s |\n", r.Code, r.Name, status(r), r.Since, r.Test)
		}
	}
	s.WriteString(calls)
	s.WriteString(unsupported)
	return s.String()
}

// calls lists the requests that the broker sends to clients.
const calls = `
## To clients

| code | name | when | tested by |
|---|---|---|---|
| 39 | CHECK_TRANSACTION_STATE | a half message is asked about | broker/transaction_test.go |
| 40 | NOTIFY_CONSUMER_IDS_CHANGED | a group's members change | broker/sharing_test.go |
| 220 | RESET_CONSUMER_CLIENT_OFFSET | an offset is reset and useServerSideResetOffset=false | broker/processor/offset_reset_test.go |
| 221 | GET_CONSUMER_STATUS_FROM_CLIENT | 223 | broker/processor/relay_test.go |
| 307 | GET_CONSUMER_RUNNING_INFO | 307 | broker/processor/relay_test.go |
| 309 | CONSUME_MESSAGE_DIRECTLY | 309 | broker/processor/relay_test.go |
| 326 | PUSH_REPLY_MESSAGE_TO_CLIENT | a reply (324, 325) | broker/processor/reply_test.go |

RocketMQ itself does not serve 13, 22, 23, 27, 47, 209 to 214, 301 and 302, which only its old releases used.
`

// unsupported are the features that have no request code of their own.
const unsupported = `
## Lenient input

| input | rule |
|---|---|
| JSON bodies | Read as fastjson reads them: enums by ordinal, quoted numbers and booleans, single quotes, comments. The C++ client and its Python, Node and PHP bindings need this (test/cpp). |
| header fields | A missing or empty field is an error only where RocketMQ also fails. Text in a numeric field is code 1. |
| batches | The total size of an item is ignored; EMQX writes it 4 too small. |

## Runtime info (28)

The size, capacity and head wait of the query queue are measured. These keys have no meaning here. They remain, with
fixed values, because mqadmin, exporters and consoles fail on missing keys.

| keys | value | reason |
|---|---|---|
| queue size, capacity and head wait of send, pull, litePull, ack and EndTransaction | 0 | these requests run on the event loop, without a queue |
| pageCacheLockTimeMills, dispatchMaxBuffer, startAcceptSendRequestTimeStamp | 0 | the append lock is not timed; there is no dispatch buffer and no delayed start |
| remainTransientStoreBufferNumbs | 2147483647 | RocketMQ's value without a transient store pool |

## What is not supported

A request that needs one of these is refused with a remark that names it; nothing of it is stored.

| feature | asked for by | answer |
|---|---|---|
| compaction topics | the topic attribute cleanup.policy=COMPACTION | 1, "value COMPACTION of attribute cleanup.policy is not supported" |
| RocksDB queues | the topic attribute queue.type=RocksDBCQ | 1, "value RocksDBCQ of attribute queue.type is not supported" |
| a controller in one raft group with RocketMQ's | 1014 to 1018 | 3; see [replication](replication.md#controllers) |
| queues and tables in RocksDB | 354, 355 | see the table above |
| containers of brokers | 902, 903 | see the table above |
`

func status(r *remoting.Route) string {
	switch r.Status {
	case remoting.Refused:
		return "refused: " + r.Note
	case remoting.Partial:
		return "partial: " + r.Note
	default:
		return "full"
	}
}

// Differences renders docs/reference/differences.md.
func Differences(list []difference.Difference) string {
	var s strings.Builder
	s.WriteString("# Differences from the real RocketMQ 5.5.0\n\n" +
		"Generated from the register in package `difference` by `make docs`. " +
		"`profile=5.5.0` in broker.conf switches off the optional ones. The others stay, because they are part of the design " +
		"or because the real behaviour loses, delays or hides something. The server counts how often clients rely on each.\n\n" +
		"| name | the real 5.5.0 | this server | under profile=5.5.0 |\n|---|---|---|---|\n")
	for _, d := range list {
		off := "off"
		if d.Fixed {
			off = "stays"
		}
		fmt.Fprintf(&s, "| %s | %s | %s | %s |\n", d.Name, d.Real, d.Ours, off)
	}
	s.WriteString("\n## Defaults\n\nEvery other setting that both servers have has the same default.\n\n" +
		"| setting | the real 5.5.0 | this server | |\n|---|---|---|---|\n")
	for _, k := range config.Keys() {
		if theirs, ok := config.RocketMQDefault(k.Name); ok && theirs != k.Default {
			theirs = cmp.Or(theirs, "unset")
			fmt.Fprintf(&s, "| %s | %s | %s | %s |\n", k.Name, theirs, cmp.Or(k.Default, "unset"), k.Doc)
		}
	}
	return s.String()
}

// Configuration renders docs/reference/configuration.md.
func Configuration(keys []config.Key) string {
	var s strings.Builder
	s.WriteString(configuration)
	for _, k := range keys {
		change := "needs a restart"
		switch {
		case k.Live:
			change = "at once"
		case k.AtRestart:
			change = "at the next start"
		case k.Local, k.Secret:
			change = "needs a restart; never over the network"
		}
		if k.Group {
			k.Doc += " (of the broker group)"
		}
		fmt.Fprintf(&s, "| %s | %s | %s | %s | %s |\n", k.Name, k.Default, change, limitsOf(k.Name), k.Doc)
	}
	return s.String()
}

// limitsOf describes the values that the tags in config.Config allow for a setting.
func limitsOf(name string) string {
	var limits []string
	for _, field := range reflect.VisibleFields(reflect.TypeFor[config.Config]()) {
		for _, limit := range []struct{ tag, words string }{{"min", "at least "}, {"max", "at most "}, {"oneof", ""}} {
			if value := field.Tag.Get(limit.tag); value != "" && field.Tag.Get("key") == name {
				limits = append(limits, limit.words+strings.ReplaceAll(strings.Trim(value, ","), ",", ", "))
			}
		}
	}
	return strings.Join(limits, ", ")
}

//go:embed configuration.md.in
var configuration string
