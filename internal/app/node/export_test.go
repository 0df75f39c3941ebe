package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store/region"
)

// Crash is Kill without the new start, for a store on disk.
func (i *Instance) Crash() {
	n := i.detach(errors.New("killed"))
	n.abortConnections()
	n.slot.last().Kill()
	_ = n.close(context.Background())
}

// SetWall gives an instance started with c another wall clock than the machine's.
func (c *Config) SetWall(wall func() time.Time) { c.wall = wall }

// MessagesAPI returns the handler of /api/v1/.
func (i *Instance) MessagesAPI() http.Handler { return i.messagesAPI }

// SetStallLimit says how long an event loop of an instance started with c may stand still.
func (c *Config) SetStallLimit(limit time.Duration) { c.stallLimit = limit }

// AddCheck adds a health check.
func (i *Instance) AddCheck(part string, check health.Check) { i.node.health.Register(part, check) }

// NameServerRoutes returns the request codes of the built-in name server.
func (i *Instance) NameServerRoutes() []*remoting.Route { return i.node.namesrvRouter.Routes() }

// Memory returns the store in memory.
func (i *Instance) Memory() *region.Memory { return i.memory }
