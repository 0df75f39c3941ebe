package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/remoting"
)

// Runtime returns a broker's runtime statistics (GET_BROKER_RUNTIME_INFO, 28).
func (c *Client) Runtime(ctx context.Context, b Broker) (map[string]string, error) {
	var got remoting.KVTable
	err := c.read(ctx, b.Addr, remoting.GetBrokerRuntimeInfo, nil, &got)
	return got.Table, err
}

// Config returns a broker's current configuration (GET_BROKER_CONFIG, 26).
func (c *Client) Config(ctx context.Context, b Broker) (map[string]string, error) {
	reply, err := c.ask(ctx, b.Addr, remoting.GetBrokerConfig, nil, nil)
	if err != nil {
		return nil, err
	}
	pairs, err := config.ParseProperties(string(reply.Body))
	if err != nil {
		return nil, fmt.Errorf("admin: parse the configuration of %s: %w", b.Addr, err)
	}
	table := make(map[string]string, len(pairs))
	for _, p := range pairs {
		table[p.Key] = p.Value
	}
	return table, nil
}

// sourceSet marks a value that differs from the default; brokers do not report sources.
const sourceSet = "set"

// Entries returns a broker's keys, sorted by name, with secret values masked.
func (c *Client) Entries(ctx context.Context, b Broker) ([]config.Entry, error) {
	table, err := c.Config(ctx, b)
	if err != nil {
		return nil, err
	}
	known := make(map[string]config.Entry)
	for _, e := range config.Default().Entries() {
		known[e.Key] = e
	}
	var list []config.Entry
	for _, key := range slices.Sorted(maps.Keys(table)) {
		e, ours := known[key]
		e.Key, e.Value = key, config.Mask(key, table[key])
		if standard, ok := config.RocketMQDefault(key); ok && !ours {
			e.Default = standard
			e.Source = config.SourceDefault
			ours = true
		}
		if !ours || e.Value != e.Default {
			e.Source = sourceSet
		}
		list = append(list, e)
	}
	return list, nil
}
