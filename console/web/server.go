package web

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/remoting"
)

type connection struct {
	ClientID, Addr, Language, Version string
	Produces, Consumes                []string
}

func loadConnections(r *request) (any, error) {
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
	producers := r.broker.Producers()
	for _, group := range slices.Sorted(maps.Keys(producers)) {
		for _, m := range producers[group] {
			of(m).Produces = append(of(m).Produces, group)
		}
	}
	for _, group := range r.broker.Groups() {
		for _, m := range r.broker.Consumers(group) {
			of(m).Consumes = append(of(m).Consumes, group)
		}
	}
	var rows []*connection
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		if c := byID[id]; r.matches(slices.Concat(c.Produces, c.Consumes, []string{c.ClientID, c.Addr})...) {
			rows = append(rows, c)
		}
	}
	page := paginate(r, rows)
	return page, r.bad
}

func loadReplicas(r *request) (any, error) { return r.control.Replication() }

// loadConfig lists the keys that were set before those with their default.
func loadConfig(r *request) (any, error) {
	var set, rest []config.Entry
	for _, e := range r.broker.Config().Entries() {
		switch {
		case !r.matches(e.Key, e.Doc, e.Source):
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
	return append(set, rest...), nil
}
