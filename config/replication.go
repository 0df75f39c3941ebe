package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/text/typedlist"
)

// NoHAPort as the value of haListenPort keeps the port closed.
const NoHAPort = -1

// Replication holds the keys of a broker that has or is a replica. They keep RocketMQ's names.
type Replication struct {
	HAListenPort    int    `key:"haListenPort" default:"0" min:"-1" max:"65535" doc:"replication port; 0 means listenPort + 1, opened when the first slave appears; -1 disables it"`
	BrokerIP2       string `key:"brokerIP2" default:"" doc:"host at which slaves reach haListenPort; if unset, the broker's advertised host"`
	HAMasterAddress string `key:"haMasterAddress" local:"true" default:"" doc:"replication address (host:haListenPort) of this slave's master; if unset, discovered through the name servers"`
	HATrustedPeers  string `key:"haTrustedPeers" local:"true" default:"" doc:"addresses and CIDR ranges of RocketMQ brokers, which replicate without credentials and TLS; needed under access control or enforced TLS"`

	HASendHeartbeatInterval   int64 `key:"haSendHeartbeatInterval" default:"5000" min:"1" max:"3600000" doc:"maximum interval between heartbeats on an idle replication connection, in ms"`
	HAHousekeepingInterval    int64 `key:"haHousekeepingInterval" default:"20000" min:"1" max:"3600000" doc:"time without traffic before a replication connection is closed, in ms"`
	HATransferBatchSize       int64 `key:"haTransferBatchSize" default:"32768" min:"1" max:"1073741824" doc:"replication batch size, in bytes"`
	HAMaxGapNotInSync         int64 `key:"haMaxGapNotInSync" default:"268435456" min:"1" doc:"maximum replication lag at which a slave still counts as available, in bytes"`
	HAFlowControlEnable       bool  `key:"haFlowControlEnable" default:"false" doc:"limit the rate at which a slave copies the log"`
	MaxHATransferByteInSecond int64 `key:"maxHaTransferByteInSecond" default:"104857600" min:"1" doc:"rate limit in bytes per second for store copies, and with haFlowControlEnable for replication"`

	SlaveTimeout   int64 `key:"slaveTimeout" default:"3000" min:"1" max:"3600000" doc:"time that a send waits for replication before returning FLUSH_SLAVE_TIMEOUT, in ms"`
	InSyncReplicas int64 `key:"inSyncReplicas" live:"true" group:"true" default:"1" min:"1" max:"64" doc:"number of replicas, including the master, that must have a message before a SYNC_MASTER acknowledges it"`
	TotalReplicas  int64 `key:"totalReplicas" live:"true" group:"true" default:"1" min:"1" max:"64" doc:"expected number of brokers in the broker group; health checks report missing ones"`

	SyncReplication string `key:"syncReplication" live:"true" group:"true" default:"AUTO" oneof:"AUTO,ANY_SLAVE,IN_SYNC_REPLICAS" doc:"what a SYNC_MASTER waits for. ANY_SLAVE: one slave, with SLAVE_NOT_AVAILABLE at once if none is connected, as in RocketMQ 4. IN_SYNC_REPLICAS: inSyncReplicas brokers, as in RocketMQ 5. AUTO: ANY_SLAVE for a store that was taken over from RocketMQ 4, unless inSyncReplicas is above 1"`

	EnableControllerMode bool   `key:"enableControllerMode" default:"false" doc:"a controller chooses the master; brokerId and brokerRole are ignored"`
	ControllerAddr       string `key:"controllerAddr" local:"true" default:"" doc:"controller addresses, as host:port;host:port"`
	AllAckInSyncStateSet bool   `key:"allAckInSyncStateSet" live:"true" group:"true" default:"true" doc:"in controller mode, acknowledge a message only when every broker that could be elected has it"`
	MinInSyncReplicas    int64  `key:"minInSyncReplicas" live:"true" group:"true" default:"0" max:"64" doc:"in controller mode, minimum in-sync replicas required to accept sends; 0 means 2 in a group of three or more brokers, otherwise 1"`
	SyncFromLastFile     bool   `key:"syncFromLastFile" default:"false" doc:"in controller mode, an empty slave copies only the master's last log file"`
	AsyncLearner         bool   `key:"asyncLearner" default:"false" doc:"make this slave a standby that replicates the log but never counts as an in-sync replica, so a clean failover never elects it"`

	HAMaxTimeSlaveNotCatchup        int64 `key:"haMaxTimeSlaveNotCatchup" default:"3000" min:"100" max:"3600000" doc:"time that a slave may lag before it is removed from the in-sync set, in ms"`
	ControllerHeartBeatTimeoutMills int64 `key:"controllerHeartBeatTimeoutMills" default:"3000" min:"100" max:"3600000" doc:"time without a heartbeat before the controller fails over from this broker, in ms"`
	BrokerHeartbeatInterval         int64 `key:"brokerHeartbeatInterval" default:"1000" min:"1" max:"3600000" doc:"interval between heartbeats to the controllers, in ms; capped at one sixth of the heartbeat timeout"`
	BrokerElectionPriority          int64 `key:"brokerElectionPriority" default:"2147483647" max:"2147483647" doc:"election priority; among equally up-to-date brokers, the lowest value wins"`
	StopLingerSeconds               int64 `key:"stopLingerSeconds" default:"0" max:"600" doc:"in controller mode, seconds for which a stopping master forwards requests to its successor after the handover; clients refresh routes every 30 s"`
}

// The values of syncReplication, besides AUTO.
const (
	anySlave       = "ANY_SLAVE"
	inSyncReplicas = "IN_SYNC_REPLICAS"
)

// WaitsForAnySlave reports whether the broker, as a master, replicates like a SYNC_MASTER of RocketMQ 4. inherited says that
// the master which it last followed did so: a promotion must not make a group less safe.
func (c *Config) WaitsForAnySlave(inherited bool) bool {
	switch {
	case c.EnableControllerMode || c.BrokerRole == "ASYNC_MASTER" || c.HAListenPort == NoHAPort || c.SyncReplication == inSyncReplicas:
		return false
	case c.SyncReplication == anySlave:
		return true
	}
	return c.InSyncReplicas == 1 && (inherited || (c.StoreFromRocketMQ4 && c.BrokerRole == "SYNC_MASTER"))
}

// Controllers returns the distinct addresses in controllerAddr, sorted.
func (r *Replication) Controllers() []string { return splitAddresses(r.ControllerAddr) }

func splitAddresses(list string) []string {
	addrs := typedlist.Split(list)
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// checkRole rejects the settings under which a broker would become a second master of its name.
func (c *Config) checkRole() error {
	dledger := c.ignored["enableDLegerCommitLog"]
	switch slave := c.BrokerRole == "SLAVE"; {
	case dledger != "" && !strings.EqualFold(dledger, "false"):
		return fmt.Errorf("config: enableDLegerCommitLog=true (DLedger) is not supported: this server would be another "+
			"master of %q with a log of its own; use enableControllerMode for automatic failover, "+
			"and wheelmq store import for the store of a member", c.BrokerName)
	case c.EnableControllerMode && len(c.Controllers()) == 0:
		return errors.New("config: enableControllerMode=true needs controllerAddr")
	case c.HAListenPort == NoHAPort && (c.EnableControllerMode || c.InSyncReplicas > 1 || c.SyncReplication == anySlave):
		return errors.New("config: haListenPort=-1 disables replication, but enableControllerMode, inSyncReplicas or syncReplication requires it")
	case c.EnableControllerMode:
		return nil
	case slave && c.BrokerID <= 0:
		return fmt.Errorf("config: brokerRole=SLAVE needs a brokerId above 0, not %d", c.BrokerID)
	case !slave && c.BrokerID != 0:
		return fmt.Errorf("config: brokerId=%d needs brokerRole=SLAVE or enableControllerMode=true; a master has brokerId=0",
			c.BrokerID)
	}
	return nil
}

// replicationGaps describes the settings that protect less than they seem to.
func (c *Config) replicationGaps() (lines []string) {
	plain := !c.EnableControllerMode
	for _, gap := range []struct {
		applies bool
		text    string
	}{
		{plain && c.BrokerRole == "SYNC_MASTER" && c.InSyncReplicas == 1 && !c.WaitsForAnySlave(c.InheritsAnySlave),
			"brokerRole=SYNC_MASTER does not wait for a slave, so SEND_OK means one copy: " +
				"set syncReplication=ANY_SLAVE as in RocketMQ 4, or inSyncReplicas=2 as in RocketMQ 5"},
		{plain && c.BrokerRole == "ASYNC_MASTER" && c.SyncReplication == anySlave,
			"syncReplication has no effect on an ASYNC_MASTER: set brokerRole=SYNC_MASTER"},
		{!plain && c.SyncReplication == anySlave, "syncReplication has no effect with enableControllerMode"},
		{plain && c.BrokerRole == "SLAVE" && c.AuthenticationEnabled && c.InnerClientAuthenticationCredentials == "",
			"this slave has no innerClientAuthenticationCredentials, so a master with authenticationEnabled rejects it"},
		{plain && c.BrokerRole == "ASYNC_MASTER" && c.InSyncReplicas > 1,
			"inSyncReplicas has no effect on an ASYNC_MASTER: set brokerRole=SYNC_MASTER"},
		{c.BrokerIP2 != "" && !isHost(c.BrokerIP2), "brokerIP2 is not an IP address or host name: slaves cannot connect"},
		{c.StoreFromRocketMQ4 && c.HAListenPort != 0 && c.ListenPort != 0 && c.HAListenPort != c.ListenPort+1,
			fmt.Sprintf("haListenPort=%d applies, whereas RocketMQ 4 ignored it and used %d: "+
				"remove it if a firewall or a slave's haMasterAddress expects that port", c.HAListenPort, c.ListenPort+1)},
		{plain && c.MinInSyncReplicas > 1, "minInSyncReplicas has no effect without enableControllerMode"},
		{plain && c.ControllerAddr != "", "controllerAddr has no effect without enableControllerMode"},
		{!plain && c.HAMasterAddress != "", "haMasterAddress has no effect: the controller elects the master"},
		{c.isOneOfTwoControllers(), "two controllers tolerate the loss of neither, so losing either server stops the sends of " +
			"a broker group: run a third controller on a third machine"},
		{!plain && !c.AllAckInSyncStateSet, "allAckInSyncStateSet=false: a failover can lose acknowledged messages"},
	} {
		if gap.applies {
			lines = append(lines, gap.text)
		}
	}
	return lines
}

// isOneOfTwoControllers reports whether this server embeds a controller that has exactly one peer.
func (c *Config) isOneOfTwoControllers() bool {
	group, _ := c.ControllerGroup() // a shared file lists the peers without the server's own ID
	return c.EnableControllerInNamesrv && len(group.Peers) == 2
}
