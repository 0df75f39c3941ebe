package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"

	"github.com/wheelmq/wheelmq/store/region"
)

// roleFile, in the store's root, exists once a broker without a controller has met another one of its group.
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

	// edited marks RocketMQ's way to promote: a slave was restarted with a master's configuration.
	edited bool
}

func loadRole(tree region.FS, configuredID int64) (saved savedRole, err error) {
	text, err := tree.ReadFile(roleFile)
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err == nil && (saved.BrokerID < 0 || saved.Epoch < 0) {
		err = errors.New("a number is negative")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return saved, fmt.Errorf("replica: read %s: %w (set brokerId and brokerRole to this broker's current role, "+
			"then remove the file)", roleFile, err)
	}
	if saved.ConfiguredID != configuredID {
		saved.edited = configuredID == 0 && saved.BrokerID > 0
		saved.BrokerID, saved.ConfiguredID = configuredID, configuredID
	}
	return saved, nil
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
	next := p.saved
	next.Peers = next.peersWith(group)
	if maps.Equal(next.Peers, p.saved.Peers) && !p.unsaved {
		return nil
	}
	return p.write(next)
}

func (p *manual) save(id, epoch int64) error {
	next := p.saved
	next.BrokerID = id
	next.Epoch = epoch
	next.edited = false
	return p.write(next)
}

func (p *manual) write(next savedRole) error {
	text, err := json.Marshal(next)
	if err == nil {
		err = p.m.opts.FS.WriteFile(roleFile, text)
	}
	if err != nil {
		return fmt.Errorf("save %s: %w", roleFile, err)
	}
	p.saved, p.unsaved = next, false
	return nil
}
