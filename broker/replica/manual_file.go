package replica

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"

	"github.com/wheelmq/wheelmq/store/region"
)

// roleFile, in the store's root, exists once a broker without a controller has met another one of its group. With a
// controller it exists only in a group that has a learner or a generation. A broker with backupTo always has it.
const roleFile = "wheelmqRole.json"

// maxPeers bounds the remembered addresses, which change with every restart of a container.
const maxPeers = 16

// savedRole is roleFile.
type savedRole struct {
	// BrokerID is 0 for a master. It holds while the configuration says ConfiguredID.
	BrokerID     int64            `json:"brokerId"`
	ConfiguredID int64            `json:"configuredId"`
	Epoch        int64            `json:"epoch"`
	Peers        map[string]int64 `json:"peers"` // broker ids by address

	Generation int64            `json:"generation,omitempty"`
	Outranked  Superior         `json:"outranked,omitzero"`
	Learners   map[string]int64 `json:"learners,omitempty"` // broker ids by address
	// Standby outlasts an edit of the configuration, so that a promotion by such an edit begins a generation too.
	Standby bool `json:"standby,omitempty"`
	// LeftControllers overrides enableControllerMode while the store has identityFile.
	LeftControllers bool `json:"leftControllers,omitempty"`
	// Copy is set by MarkCopy, until the broker has followed a master or has left that backup.
	Copy     bool   `json:"copy,omitempty"`
	BackupID string `json:"backupId,omitempty"`
	// AnySlave is Status.AnySlave of the master that the broker last followed.
	AnySlave bool `json:"anySlave,omitempty"`

	// edited marks RocketMQ's way to promote: a slave was restarted with a master's configuration.
	edited bool
}

func loadRole(tree region.FS, configuredID int64) (saved savedRole, err error) {
	text, err := tree.ReadFile(roleFile)
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err == nil && (saved.BrokerID < 0 || saved.Epoch < 0 || !validGeneration(saved.Generation)) {
		err = errors.New("a number is out of range")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return saved, fmt.Errorf("replica: read %s: %w (set brokerId and brokerRole to this broker's current role, "+
			"then remove the file)", roleFile, err)
	}
	if saved.ConfiguredID != configuredID {
		saved.edited = configuredID == 0 && saved.BrokerID > 0
		saved.BrokerID, saved.ConfiguredID = configuredID, configuredID
	}
	if saved.Standby && saved.BrokerID == 0 { // under controllers it has had no brokerId to edit
		saved.edited = true
	}
	return saved, nil
}

// InheritsAnySlave reports whether a store last followed a master that waits for any slave. An unreadable roleFile stops the start later.
func InheritsAnySlave(tree region.FS) bool {
	saved, err := loadRole(tree, 0)
	return err == nil && saved.AnySlave
}

// load reads roleFile, and decides whether the broker returns to its controllers.
func (m *Member) load() (err error) {
	c := m.opts.Config
	if m.saved, err = loadRole(m.opts.FS, max(c.BrokerID, 0)); err != nil {
		return err
	}
	m.update(func(v *view) {
		v.generation, v.outranked = m.saved.Generation, m.saved.Outranked
		v.learners, v.hasPeers = m.saved.Learners, len(m.saved.Peers) > 0
		v.backupID, v.anySlave = m.saved.BackupID, m.saved.AnySlave
	})
	if m.opts.HasBackup != nil {
		m.setBackupID(cmp.Or(m.saved.BackupID, rand.Text()))
	}
	if m.opts.HasBackup == nil || !c.EnableControllerMode {
		m.forgetCopy()
	}
	if !m.saved.LeftControllers {
		return nil
	}
	if has, err := m.hasIdentity(); has || err != nil {
		return err
	}
	m.saved.LeftControllers = false
	if c.EnableControllerMode && m.saved.Standby {
		m.saved.BrokerID = m.saved.ConfiguredID // so that an edit promotes the standby as it did before the change of site
	}
	return m.write(m.saved) // before the controller gives it a new identityFile
}

// hasIdentity reports whether the store has identityFile. An unreadable one is an error, not a missing one.
func (m *Member) hasIdentity() (bool, error) {
	_, err := m.opts.FS.ReadFile(identityFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("replica: read %s: %w", identityFile, err)
	}
	return err == nil, nil
}

// peersWith returns the saved peers, updated from a survey.
func (s *savedRole) peersWith(group []peer) map[string]int64 {
	ids := make(map[string]int64)
	if len(s.Peers)+len(group) <= maxPeers {
		maps.Copy(ids, s.Peers)
	}
	for _, p := range group {
		ids[p.addr] = p.BrokerID
	}
	return ids
}

// remember saves the peers, so that a master finds its successor even without a name server.
func (p *manual) remember(group []peer) error {
	m := p.m
	if peers := m.saved.peersWith(group); !maps.Equal(peers, m.saved.Peers) {
		m.saved.Peers, m.unsaved = peers, true
		m.update(func(v *view) { v.hasPeers = true })
	}
	return m.rememberLearners(group, nil)
}

// inheritSync remembers how the master replicates, for a promotion of this slave. A standby is promoted without slaves. So is
// a slave that was added to a RocketMQ master for a migration, for which that master was made synchronous.
func (m *Member) inheritSync(master *peer) {
	if master.native && master.Copies == 0 {
		return // its store is closed, as during a stop, so it tells nothing
	}
	c := m.opts.Config
	if anySlave := master.AnySlave && !c.AsyncLearner && (master.native || c.StoreFromRocketMQ4); anySlave != m.saved.AnySlave {
		m.saved.AnySlave, m.unsaved = anySlave, true
		m.update(func(v *view) { v.anySlave = anySlave })
	}
}

func (p *manual) save(id, epoch, generation int64) error {
	next := p.m.saved
	next.BrokerID = id
	next.Epoch = epoch
	next.Generation = generation
	next.Standby = id > 0 && next.Standby
	next.edited = false
	return p.m.write(next)
}

// flush writes what is in force although the file lacks it.
func (m *Member) flush() error {
	if !m.unsaved {
		return nil
	}
	return m.write(m.saved)
}

func (m *Member) write(next savedRole) error {
	if err := next.writeTo(m.opts.FS); err != nil {
		return err
	}
	m.saved, m.unsaved = next, false
	m.setRole(func(v *view) { v.generation = next.Generation })
	return nil
}

func (s *savedRole) writeTo(tree region.FS) error {
	text, err := json.Marshal(s)
	if err == nil {
		err = tree.WriteFile(roleFile, text)
	}
	if err != nil {
		return fmt.Errorf("save %s: %w", roleFile, err)
	}
	return nil
}
