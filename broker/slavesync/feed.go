package slavesync

import (
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/internal/bucket/archive"
)

// backupRoundMs is the usual interval of a backup. A shorter one must not upload the large parts more often.
const backupRoundMs = 1000

// lastExport is what a feed remembers of a part.
type lastExport struct {
	stamp      string
	settled    int64 // the export includes the effects of all changes below this log offset
	restsUntil int64
}

// Feed returns the source of a backup's rounds: what a slave would get, and more parts. The master must log its changes.
func (s *Server) Feed(more ...Part) func(all bool) (archive.Round, error) {
	parts := slices.DeleteFunc(append(s.state.parts(), more...), func(p Part) bool { return p.logged() || p.Export == nil })
	last := make([]lastExport, len(parts))
	return func(all bool) (archive.Round, error) {
		r, settled, now := archive.Round{Idle: true}, s.state.Changes.Settled(), s.wireClock.NowMillis()
		for i := range parts {
			p := &parts[i]
			if all || p.Drifts {
				last[i].stamp = ""
			} else if now < last[i].restsUntil {
				continue
			} else if s.state.Changes.LoggedAfter(last[i].settled, p.kinds) {
				// A restore skips that export or replays the change over it. Unlike a slave, it cannot request the part again.
				last[i].stamp = ""
			}
			c, err := s.export(p, last[i].stamp)
			if err != nil {
				return r, fmt.Errorf("export %s: %w", p.Name, err)
			}
			last[i] = lastExport{stamp: c.Stamp, settled: settled, restsUntil: now + int64(restRounds(c.Cost, backupRoundMs))*backupRoundMs}
			if c.Body != nil {
				r.Parts = append(r.Parts, archive.Part{Name: p.Name, Settled: settled, Body: c.Body})
				r.Idle = r.Idle && p.Drifts
			}
		}
		r.LogEnd = s.state.Store.MaxCommitLogOffset()
		return r, nil
	}
}

// Apply imports a part of a backup into a replica that has the log of the part's round. It skips a part that the log has
// overtaken, or that only a later release knows.
func (c *Client) Apply(part archive.Part, more ...Part) error {
	for _, p := range append(c.opts.parts(), more...) {
		if p.Name == part.Name {
			_, err := c.opts.replace(part.Settled, p.kinds, func() error { return p.Import(part.Body) })
			return err
		}
	}
	return nil
}
