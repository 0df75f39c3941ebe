package processor

import (
	"github.com/wheelmq/wheelmq/remoting"
)

// Reasons shared by several codes.
const (
	noRocksDB = "queues and tables are kept in files, there is no RocksDB"

	noContainer = "this process is not a broker container"
)

// refusal is one code that this server knows and does not serve.
type refusal struct {
	code   int32
	name   string
	reason string
	since  string
}

// refusals lists the codes that RocketMQ serves and this server does not, with the reason.
var refusals = []refusal{
	{354, "CHECK_ROCKSDB_CQ_WRITE_PROGRESS", noRocksDB, "5.3"},
	{355, "EXPORT_ROCKSDB_CONFIG_TO_JSON", noRocksDB, "5.3"},
	{902, "ADD_BROKER", noContainer, "5.0"},
	{903, "REMOVE_BROKER", noContainer, "5.0"},
	{200072, "ACK_LITE_MESSAGE", "as in RocketMQ, ACK_MESSAGE acknowledges the messages of lite topics", "5.5"},
	{200073, "NOTIFY_UNSUBSCRIBE_LITE", "only a broker sends it, to a client", "5.5"},
}

// Refused returns the rows of the codes that are known and not served.
func Refused() []remoting.Route {
	routes := make([]remoting.Route, 0, len(refusals))
	for _, r := range refusals {
		route := remoting.Refuse(r.code, r.name, r.reason)
		route.Since, route.Test = r.since, "broker/processor/refused_test.go"
		routes = append(routes, route)
	}
	return routes
}
