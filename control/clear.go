package control

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker"
)

// Clear prepares a test server for the next test without disconnecting its clients. It removes fault rules, turns auto-skip off,
// gives listeners up to 10 s to finish, and removes all messages, including pending ones, retries, dead letters and open
// transactions. Topics, groups and the clock stay, and offsets continue to rise.
func (c *Control) Clear(ctx context.Context) error {
	return c.changeMaster(func(b *broker.Broker) error {
		if c.opts.Faults == nil || b.InFlight() == nil {
			return fmt.Errorf("%w: this server is not for tests", ErrInvalid)
		}
		c.opts.Faults.Clear()
		if b.VirtualTime() != nil {
			if err := c.SetAutoSkip(false); err != nil {
				return err
			}
		}
		if err := b.Clear(ctx); err != nil {
			return fmt.Errorf("clear: %w", err)
		}
		c.opts.Differences.Reset()
		c.opts.Exchanges.Clear()
		return nil
	})
}
