package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/failover/recovery"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/remoting"
	wire "github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// RejectedRemedy is the advice for a broker that has messages but is not a member of its group.
const RejectedRemedy = finding.RejectedRemedy

// surveyTimeout leaves a controller time to wait for its silent peers.
const surveyTimeout = 3 * probeTimeout

// Survey finds the WheelMQ controller with the latest state, which need not lead, and returns its address and that state.
func (c *Client) Survey(ctx context.Context) (addr string, s recovery.Survey, err error) {
	type result struct {
		addr   string
		survey recovery.Survey
		err    error
	}
	ask := func(addr string) (r result) {
		ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
		defer cancel()
		r.addr, r.err = addr, c.callOne(ctx, addr, nil, &r.survey)
		return r
	}
	var failures []error
	for _, r := range tasks.Map(c.opts.Addrs, ask) {
		if r.err == nil && r.survey.Better != "" {
			r = ask(r.survey.Better)
		}
		if r.err == nil && r.survey.Better == "" {
			return r.addr, r.survey, nil
		}
		if r.err == nil {
			r.err = fmt.Errorf("controller %s: an election is under way; repeat the command", r.addr)
		}
		failures = append(failures, r.err)
	}
	return "", s, errors.Join(failures...)
}

// Recover makes the controller at addr the only one, and has it commit the changes.
func (c *Client) Recover(ctx context.Context, addr string, changes []recovery.Change) error {
	body, err := fastjson.Marshal(append([]recovery.Change{}, changes...))
	if err != nil {
		return err
	}
	return c.callOne(ctx, addr, body, nil)
}

func (c *Client) callOne(ctx context.Context, addr string, body []byte, response any) error {
	conn, err := c.opts.Dialer.Dial(ctx, addr)
	if err != nil {
		return fmt.Errorf("controller %s: %w", addr, err)
	}
	defer conn.Close()
	reply, err := conn.Call(ctx, remoting.ControllerRecover, rpc.Ext(nil), body)
	if err != nil {
		return fmt.Errorf("controller %s: %w", addr, err)
	}
	return decodeBody(reply, response)
}

// AskForEpochs returns the epochs and the end of a broker's log.
func AskForEpochs(ctx context.Context, dialer wire.Dialer, addr string) (log remoting.EpochCache, err error) {
	conn, err := dialer.Dial(ctx, addr)
	if err != nil {
		return log, err
	}
	defer conn.Close()
	reply, err := conn.Call(ctx, remoting.GetBrokerEpochCache, rpc.Ext(nil), nil)
	if err == nil {
		err = fastjson.Unmarshal(reply.Body, &log)
	}
	return log, err
}
