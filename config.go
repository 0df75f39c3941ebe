package wheelmq

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/app/node"
)

// Config configures an instance.
type Config struct {
	*config.Config // nil takes the defaults; a port 0 in it takes a free one

	// WithoutBroker and WithoutNameServer leave a part out.
	WithoutBroker, WithoutNameServer bool
	// WithController runs a controller, as enableControllerInNamesrv does beside a name server.
	WithController bool
	Log            logrus.FieldLogger // nil: the standard logger of logrus
	// EventLoops is the number of event loops of the broker's port; 0 means GOMAXPROCS. A blocked loop holds its P
	// for up to 10 ms, so punctual delays need a few more Ps than loops.
	EventLoops int
	// AdminToken is the bearer token of /admin/. If it is empty, only this machine is served.
	AdminToken string
	// Test, if set, lets tests inspect the instance, advance its clock and inject faults.
	Test *TestConfig

	_ [0]func() // not comparable
}

// TestConfig holds the options of a test server.
type TestConfig struct {
	// Memory keeps the store in memory instead of storePathRootDir.
	Memory bool
	// VirtualClock makes message time advance only on request. It starts at VirtualStart, or now if that is zero.
	VirtualClock bool
	VirtualStart time.Time
	// ExpireFiles deletes expired log files under a virtual clock too.
	ExpireFiles bool
	// API serves /test/ on the HTTP port: to callers with the Token or, if that is empty, to this machine.
	API   bool
	Token string
}

// Validate returns the error with which Start would reject the configuration. It opens no port and writes
// no file. The embedded Config must not be nil.
func (c *Config) Validate() error {
	cfg := c.forNode()
	return cfg.Validate()
}

func (c *Config) forNode() node.Config {
	return node.Config{
		Config: c.Config, WithoutBroker: c.WithoutBroker, WithoutNameServer: c.WithoutNameServer,
		WithController: c.WithController, Log: c.Log, EventLoops: c.EventLoops, AdminToken: c.AdminToken,
		Test: (*node.TestConfig)(c.Test),
	}
}
