package slavesync

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/remoting"
)

// partSettings holds the settings of the group. Only a slave that cannot copy the log asks for it.
const partSettings = "settings"

func (s *State) settingsParts() []Part {
	if s.Changes == nil {
		return nil
	}
	return []Part{{Name: partSettings, Export: func() ([]byte, error) { return s.Changes.ExportKind(change.Setting) }}}
}

// CopySettings takes over the settings of the group from the master at an address, unless they have the stamp that an
// earlier call has returned. It does nothing if that master shares none.
func (c *Client) CopySettings(ctx context.Context, addr, stamp string) (newStamp string, err error) {
	part, err := c.fetchSettings(ctx, addr, stamp)
	if unsupported(err) || (err == nil && part.Body == nil) {
		return stamp, nil
	}
	var body []byte
	if err == nil {
		body, err = part.unpacked()
	}
	if err == nil {
		err = c.opts.Changes.ImportKind(change.Setting, body)
	}
	if err != nil {
		return stamp, fmt.Errorf("slavesync: copy the settings of %s: %w", addr, err)
	}
	return part.Stamp, nil
}

func (c *Client) fetchSettings(ctx context.Context, addr, stamp string) (content, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := json.Marshal(request{Stamps: map[string]string{partSettings: stamp}})
	if err != nil {
		return content{}, err
	}
	conn, err := c.opts.Dial(ctx, addr)
	if err != nil {
		return content{}, err
	}
	defer conn.Close()
	reply, err := conn.Call(ctx, remoting.GetReplicaState, nil, body)
	if err != nil {
		return content{}, err
	}
	var a answer
	err = json.Unmarshal(reply.Body, &a)
	return a.Parts[partSettings], err
}
