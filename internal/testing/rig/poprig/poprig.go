// Package poprig adds the pop service to a rig. It is a package of its own, so that a change to that service does not
// rebuild every test that uses a rig.
package poprig

import (
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

// New returns a new service for popped messages.
func New(r *rig.Rig) *pop.Service {
	return require.Value(pop.New(pop.Options{
		Store: r.Store, FS: r.Store.FS(), Config: r.Config, Appender: r.Appender, Park: r.Park, Topics: r.Topics, Groups: r.Groups,
		Offsets: r.Offsets, Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Differences: r.Differences,
	}))(r)
}
