package admin

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/remoting"
)

// answering returns the masters that answer, and leaves out the others. It fails if none answers.
func (c *Client) answering(ctx context.Context, masters []Broker) (list []Broker, err error) {
	if !c.opts.SkipSilent || len(masters) < 2 {
		return masters, nil
	}
	_, errs := askAll(masters, func(b Broker) (any, error) { return nil, c.probe(ctx, b.Addr) })
	if !slices.Contains(errs, nil) {
		return nil, errors.Join(errs...)
	}
	for i, b := range masters {
		if errs[i] == nil {
			list = append(list, b)
		} else {
			c.leaveOut(b.Name, errs[i])
		}
	}
	return list, nil
}

// probe returns an error if a broker does not answer. It asks once, so that all steps of a task cover the same groups.
func (c *Client) probe(ctx context.Context, addr string) error {
	result, _ := c.probes.LoadOrStore(addr, sync.OnceValue(func() error {
		// Without a group, this request changes nothing and needs no permission. A refusal is an answer too.
		_, err := c.exchange(ctx, addr, remoting.UnregisterClient, &remoting.UnregisterClientRequest{ClientID: "wheelmq"}, nil)
		return err
	}))
	return result.(func() error)()
}

// ProbeAgain makes a client with Options.SkipSilent find out anew which masters answer.
func (c *Client) ProbeAgain() { c.probes.Clear() }
