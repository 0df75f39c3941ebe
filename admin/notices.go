package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/base/notice"
	"github.com/wheelmq/wheelmq/remoting"
)

// Notices returns what clients have asked a broker for without effect, since its start. RocketMQ reports nothing.
func (c *Client) Notices(ctx context.Context, addr string) (notices []string, err error) {
	var info remoting.KVTable
	err = c.read(ctx, addr, remoting.GetBrokerRuntimeInfo, nil, &info)
	for _, key := range slices.Sorted(maps.Keys(info.Table)) {
		if strings.HasPrefix(key, notice.KeyPrefix) {
			notices = append(notices, info.Table[key])
		}
	}
	return notices, err
}
