package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/remoting"
)

// CheckKey returns an *auth.Refusal if the broker at addr rejects the client's credentials.
func (c *Client) CheckKey(ctx context.Context, addr string) error {
	// No broker serves this code, and every broker authenticates first.
	const unassigned = 9999
	return c.checkAccess(ctx, addr, unassigned, 0, nil)
}

// CheckSend returns an *auth.Refusal if the client may not send to a topic.
func (c *Client) CheckSend(ctx context.Context, addr, topic string) error {
	return c.checkAccess(ctx, addr, remoting.SendMessage, auth.Pub, map[string]string{"topic": topic})
}

// CheckConsume returns an *auth.Refusal if the client may not consume a topic in a group.
func (c *Client) CheckConsume(ctx context.Context, addr, topic, group string) error {
	fields := map[string]string{"topic": topic, "consumerGroup": group}
	return c.checkAccess(ctx, addr, remoting.PullMessage, auth.Sub, fields)
}

// checkAccess sends a request that has the fields for the permission check and too few to be executed.
func (c *Client) checkAccess(ctx context.Context, addr string, code int32, a auth.Actions, fields map[string]string) error {
	var ext remoting.ExtWriter
	for key, value := range fields {
		ext.String(key, value)
	}
	reply, err := c.call(ctx, addr, code, &ext, nil, 0)
	if err != nil {
		return err
	}
	if refusal := auth.ParseRefusal(reply.Remark); refusal != nil {
		refusal.User, refusal.Actions = c.opts.Dialer.AccessKey, a
		return refusal
	}
	return nil
}

// BrokerTime returns the time on a broker's machine, up to a second early: its start plus its uptime.
func (c *Client) BrokerTime(ctx context.Context, addr string) (time.Time, error) {
	info, err := c.Runtime(ctx, Broker{Addr: addr})
	if err != nil {
		return time.Time{}, err
	}
	var boot, days, hours, minutes, seconds int64
	if _, err := fmt.Sscanf(info["bootTimestamp"]+" "+info["runtime"],
		"%d [ %d days, %d hours, %d minutes, %d seconds ]", &boot, &days, &hours, &minutes, &seconds); err != nil {
		return time.Time{}, fmt.Errorf("admin: uptime of %s: %w", addr, err)
	}
	return time.UnixMilli(boot + (((days*24+hours)*60+minutes)*60+seconds)*1000), nil
}
