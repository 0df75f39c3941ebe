package replica

import (
	"cmp"
	"fmt"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/finding"
)

// Role is a broker's part in its group.
type Role string

// A broker without a role waits for its controller. It serves what a slave serves.
const (
	Master  Role = "master"
	Slave   Role = "slave"
	Unknown Role = "none"
)

// Mode says who chooses the master.
type Mode string

// A lone broker changes to Plain when its first slave appears.
const (
	Alone      Mode = "alone"
	Plain      Mode = "plain"
	Controlled Mode = "controller"
)

// Status is one broker's view of its group. It is the body of the answers to GET_REPLICA_STATUS, PROMOTE_BROKER and
// DEMOTE_BROKER.
type Status struct {
	Cluster    string `json:"cluster"`
	BrokerName string `json:"brokerName"`
	// BrokerID is the controller's id of this broker, or without a controller its id in routes.
	BrokerID  int64  `json:"brokerId"`
	Address   string `json:"address"`
	HAAddress string `json:"haAddress,omitempty"`
	Mode      Mode   `json:"mode"`
	Role      Role   `json:"role"`
	// Epoch grows with every change of the master.
	Epoch int64 `json:"epoch"`
	// Generation grows with every change of the site and every restore, and outranks Epoch.
	Generation int64 `json:"generation,omitempty"`
	// Outranked is set while the broker knows that its group has gone on elsewhere, in a later generation.
	Outranked     Superior `json:"outranked,omitzero"`
	MasterAddress string   `json:"masterAddress,omitempty"`
	Controller    string   `json:"controller,omitempty"` // the leader, while it answers

	// BackupID is equal on the brokers that may continue each other's backup.
	BackupID string `json:"backupId,omitempty"`
	// LogID is equal on the brokers that share a log.
	LogID         string `json:"logId,omitempty"`
	MaxOffset     int64  `json:"maxOffset"`     // end of the log
	ConfirmOffset int64  `json:"confirmOffset"` // end of what consumers see
	// Writable is set while the broker accepts sends. Copies brokers have a message when it is acknowledged.
	Writable bool `json:"writable"`
	Copies   int  `json:"copies,omitempty"`
	// AnySlave means that the master responds with SLAVE_NOT_AVAILABLE instead of waiting for a slave that is absent.
	AnySlave bool `json:"anySlave,omitempty"`

	InSyncSet []int64 `json:"inSyncSet,omitempty"` // the brokers that the controller may elect
	Slaves    []Link  `json:"slaves,omitempty"`    // of a master
	Upstream  *Link   `json:"upstream,omitempty"`  // a slave's connection to its master

	// Learner is asyncLearner. Standby marks a slave at another site than its master: a learner, or a learner's slave.
	Learner bool `json:"learner,omitempty"`
	Standby bool `json:"standby,omitempty"`
	// Standbys are the learners that a master remembers, with their brokers' addresses. LagMs is the age of their data.
	Standbys []Link `json:"standbys,omitempty"`

	Problems []Problem `json:"problems,omitempty"` // the worst first
}

// ReturnRemedy is the only advice for a broker that another site outranks: to promote it would depose the master that serves.
const ReturnRemedy = "see \"The first site returns\" in docs/runbooks/site-lost.md"

// Compare orders two brokers by generation, and then by epoch.
func (s *Status) Compare(other *Status) int {
	return cmp.Or(cmp.Compare(s.Generation, other.Generation), cmp.Compare(s.Epoch, other.Epoch))
}

// Follows reports whether the broker is connected to a master.
func (s *Status) Follows() bool { return s.Upstream != nil && s.Upstream.Connected }

// Term names the epoch, and the generation if it was ever raised.
func (s *Status) Term() string {
	if s.Generation == 0 {
		return fmt.Sprintf("epoch %d", s.Epoch)
	}
	return fmt.Sprintf("generation %d, epoch %d", s.Generation, s.Epoch)
}

// A Link is a replication connection.
type Link struct {
	BrokerID  int64  `json:"brokerId,omitempty"` // of the slave, if it is known
	Address   string `json:"address"`            // of the other end
	Connected bool   `json:"connected"`
	InSync    bool   `json:"inSync"`
	Offset    int64  `json:"offset"` // end of the slave's log
	LagBytes  int64  `json:"lagBytes"`
	LagMs     int64  `json:"lagMs"`
}

// A Problem says what is wrong and what an operator can do.
type Problem struct {
	State  health.State `json:"state"`
	What   string       `json:"what"`
	Remedy string       `json:"remedy"`
	// Command is the command line within Remedy, if that names a controller and so lacks the reader's credentials.
	Command string `json:"command,omitempty"`
	// Kind is set if the problem is a finding of its own, which explains others.
	Kind finding.Kind `json:"kind,omitempty"`

	forWantOfRole bool // it lasts until the controllers confirm a role, so their failure explains it
}

// A Change is the body of PROMOTE_BROKER and DEMOTE_BROKER.
type Change struct {
	// Force promotes a slave although its master cannot be stopped or may have more messages.
	Force bool `json:"force,omitempty"`
	// Site moves the group to another site: the promoted broker begins a generation, and the group leaves its controllers.
	Site bool `json:"site,omitempty"`
	// BrokerID is the id that a demoted master takes; 0 chooses a free one.
	BrokerID int64 `json:"brokerId,omitempty"`
	// Successor is the address of the slave that asks its master to step down.
	Successor string `json:"successor,omitempty"`
}
