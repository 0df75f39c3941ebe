package node

import (
	"errors"
	"fmt"
	"os"

	"github.com/wheelmq/wheelmq/auth/access"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/transport"
)

// Validate returns the error with which Start would reject the configuration. It has no side effects.
func (c *Config) Validate() error {
	for _, check := range []func() error{
		c.Check,
		c.Test.check,
		c.checkStoreDir,
		c.checkController,
		c.checkPorts,
		c.checkBroker,
		c.checkCreateOnLookup,
		c.checkReplication,
		c.checkTransport,
		c.checkProxy,
		func() error { return access.Validate(c.Config) },
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (c *Config) checkStoreDir() error {
	if c.Test != nil && c.Test.Memory {
		if c.BackupTo != "" {
			return errors.New("config: backupTo needs a store on disk, and this one is in memory")
		}
		return nil
	}
	if info, err := os.Stat(c.StorePathRootDir); err == nil && !info.IsDir() {
		return fmt.Errorf("config: storePathRootDir=%q is a file, expected a directory", c.StorePathRootDir)
	}
	return c.CheckStorePaths()
}

func (c *Config) checkTransport() error {
	_, err := transport.NewPolicy(c.Config, c.Log)
	return err
}

func (c *Config) checkPorts() error {
	grpcPort, _ := c.grpcPort()
	owners := make(map[int]string)
	for _, p := range []struct {
		key  string
		port int
		used bool
	}{
		{"listenPort", c.ListenPort, !c.WithoutBroker},
		{"namesrvListenPort", c.NamesrvListenPort, !c.WithoutNameServer},
		{"httpPort", c.httpPort(), true},
		{"the controller's port", c.controllerPort(), c.runsController()},
		{"haListenPort", c.haPort(), !c.WithoutBroker && (c.EnableControllerMode || c.BrokerID > 0 || c.InSyncReplicas > 1 || c.WaitsForAnySlave(false))},
		{"grpcPort", grpcPort, true},
		{"remotingListenPort", c.remotingPort(), true},
	} {
		if !p.used || p.port <= 0 {
			continue
		}
		if owner, taken := owners[p.port]; taken {
			return fmt.Errorf("config: %s and %s are both %d", owner, p.key, p.port)
		}
		owners[p.port] = p.key
	}
	return nil
}

func (c *Config) checkBroker() error {
	if c.WithoutBroker {
		return nil
	}
	if _, err := advertisedBy(c.Config); err != nil {
		return err
	}
	return broker.CheckConfig(c.Config)
}

func (c *Config) checkProxy() (err error) {
	if port, _ := c.grpcPort(); port == 0 {
		return nil
	}
	if _, err = c.grpcAdvertise(); err == nil && c.UseDelayLevel {
		_, err = schedule.ParseLevels(c.MessageDelayLevel)
	}
	return err
}

func (c *Config) checkCreateOnLookup() error {
	switch {
	case !c.AutoCreateTopicOnLookup:
	case c.Protected() || c.AuthorizationEnabled:
		return errors.New("autoCreateTopicOnLookup cannot be combined with authentication or ACLs, because route lookups are not authenticated")
	case c.WithoutBroker || c.WithoutNameServer:
		return errors.New("autoCreateTopicOnLookup needs the name server and the broker in one process: use wheelmq serve")
	}
	return nil
}
