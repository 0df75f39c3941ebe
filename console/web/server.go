package web

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/console/chart"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/remoting"
)

type connection struct {
	ClientID, Addr, Language, Version string
	Produces, Consumes                []string
}

var readConnections = operations.Define("console-connections", connectionsOf)

func connectionsOf(_ context.Context, t operations.Target, _ operations.None) (rows []connection, err error) {
	byID := make(map[uint64]*connection)
	of := func(m client.Member) *connection {
		if byID[m.Conn.ID()] == nil {
			byID[m.Conn.ID()] = &connection{
				ClientID: m.ClientID, Addr: m.Conn.RemoteAddr().String(),
				Language: m.Language.String(), Version: remoting.VersionName(m.Version),
			}
		}
		return byID[m.Conn.ID()]
	}
	producers := t.Broker.Producers()
	for _, group := range slices.Sorted(maps.Keys(producers)) {
		for _, m := range producers[group] {
			if c := of(m); !client.IsInnerProducer(group) { // the client is listed either way
				c.Produces = append(c.Produces, group)
			}
		}
	}
	for _, group := range t.Broker.Groups() {
		for _, m := range t.Broker.Consumers(group) {
			of(m).Consumes = append(of(m).Consumes, group)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		rows = append(rows, *byID[id])
	}
	return rows, nil
}

// loadConnections lists a client once, however many groups it has connected to.
func loadConnections(r *request) (any, error) {
	parts, err := readConnections.All(r.ctx, r.view, operations.None{})
	var rows []connection
	earlier := make(map[string]int) // the rows of the groups before, by client ID
	for _, part := range parts {
		for _, c := range part.Output {
			if i, listed := earlier[c.ClientID]; listed {
				rows[i].Produces, rows[i].Consumes = union(rows[i].Produces, c.Produces), union(rows[i].Consumes, c.Consumes)
			} else {
				rows = append(rows, c)
			}
		}
		for i, c := range rows {
			earlier[c.ClientID] = i
		}
	}
	page := paginate(r, slices.DeleteFunc(rows, func(c connection) bool {
		return !r.matches(slices.Concat(c.Produces, c.Consumes, []string{c.ClientID, c.Addr})...)
	}))
	return page, cmp.Or(err, r.bad)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

var (
	readReplication = operations.Define("replication", func(_ context.Context, t operations.Target, _ operations.None) (replica.Status, error) {
		return t.Control.Replication()
	})
	readConfig = operations.Define("console-config", func(_ context.Context, t operations.Target, _ operations.None) ([]config.Entry, error) {
		return t.Broker.Config().Entries(), nil
	})
)

// A brokerRow is the state of one broker group.
type brokerRow struct {
	*operations.Member
	figures
	Health health.State // empty if it has stopped answering
}

type clusterDetail struct {
	Brokers  []brokerRow
	findings []finding.Finding // of the masters
	Machines []operations.Machine
	Replicas []replica.Status
}

// Space writes the use of a machine's disk.
func (r *request) Space(m operations.Machine) string {
	if m.Disk.Free >= math.MaxInt64/2 { // a store in memory without a limit
		return "–"
	}
	return r.T("%s used, %s free", fmt.Sprintf("%.0f %%", 100*m.Disk.Ratio()), chart.Bytes(float64(m.Disk.Free)))
}

func loadCluster(r *request) (any, error) {
	sums, err := readFigures.All(r.ctx, r.view, operations.None{})
	if err != nil {
		return nil, err
	}
	reports, err := readHealth.All(r.ctx, r.view, operations.None{})
	if err != nil {
		return nil, err
	}
	var d clusterDetail
	states := make(map[string]health.State)
	for _, report := range reports {
		states[report.Name] = report.Output.State
		for _, f := range report.Output.Findings {
			f.Brokers = []string{report.Name}
			d.findings = append(d.findings, f)
		}
	}
	for _, sum := range sums {
		d.Brokers = append(d.Brokers, brokerRow{sum.Member, sum.Output, states[sum.Name]})
	}
	patience, cancel := context.WithTimeout(r.ctx, searchTime()) // a silent slave must not hold the page up
	defer cancel()
	if d.Machines, err = r.cluster().Machines(patience); err != nil {
		return nil, err
	}
	d.Replicas, err = replicasOf(r)
	return d, err
}

// replicasOf returns this server's broker, and then each other group as its master sees it.
func replicasOf(r *request) ([]replica.Status, error) {
	var list []replica.Status
	if own, err := r.control.Replication(); err == nil { // this server may run without a broker
		list = append(list, own)
	}
	parts, err := readReplication.All(r.ctx, r.view, operations.None{})
	for _, part := range parts {
		if part.Name != r.BrokerName {
			list = append(list, part.Output)
		}
	}
	return list, err
}

// configuration is the keys of one server.
type configuration struct {
	Broker, Addr string // Addr is empty for this server
	Entries      []config.Entry
}

// readConfiguration reads this server, or the master of another group that the field "broker" names.
func readConfiguration(r *request) (c configuration, err error) {
	c.Broker = cmp.Or(r.Get("broker"), r.BrokerName, r.view.Home().Name)
	if c.Broker == r.BrokerName {
		c.Entries = r.broker.Config().Entries()
		return c, nil
	}
	for _, m := range r.view.Members() {
		if m.Name == c.Broker {
			c.Addr = m.Addr
			c.Entries, err = readConfig.On(r.ctx, m, operations.None{})
			return c, err
		}
	}
	return c, fmt.Errorf("broker %q: %w", c.Broker, control.ErrNotFound)
}

// loadConfig lists the keys that were set before those with their default.
func loadConfig(r *request) (any, error) {
	c, err := readConfiguration(r)
	var set, rest []config.Entry
	for _, e := range c.Entries {
		switch {
		case !r.matches(e.Key, e.Doc, r.KeyDescription(e.Doc), e.Source):
		case e.Source != config.SourceDefault:
			set = append(set, e)
		case e.Value != e.Default:
			e.Source = r.T("set by the program")
			set = append(set, e)
		default:
			e.Source = ""
			rest = append(rest, e)
		}
	}
	c.Entries = append(set, rest...)
	return c, err
}
