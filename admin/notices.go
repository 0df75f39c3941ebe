package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/base/notice"
)

// Notices returns what clients have asked a broker for without effect, since its start. RocketMQ reports nothing.
func (c *Client) Notices(ctx context.Context, addr string) (notices []string, err error) {
	info, err := c.Runtime(ctx, Broker{Addr: addr})
	for _, key := range slices.Sorted(maps.Keys(info)) {
		if strings.HasPrefix(key, notice.KeyPrefix) {
			notices = append(notices, info[key])
		}
	}
	return notices, err
}
