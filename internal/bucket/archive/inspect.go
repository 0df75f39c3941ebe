package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/bucket"
)

// A Summary says which times of an archive can be restored.
type Summary struct {
	Cluster   string `json:"cluster"`
	Broker    string `json:"broker"`
	FromMs    int64  `json:"fromMs"`
	ToMs      int64  `json:"toMs"` // of the last upload
	LogEnd    int64  `json:"logEnd"`
	Snapshots int    `json:"snapshots"`
	Closed    bool   `json:"closed"`            // the last writer has stopped in order
	Objects   int    `json:"objects,omitempty"` // that Check has read
	Damaged   int    `json:"damaged,omitempty"` // records of the last snapshot that were damaged in the master's store
}

// Summarize reads a few objects. If it notices damage, the error says so and the summary ends before that.
func (a *Archive) Summarize(ctx context.Context) (Summary, error) {
	c, err := a.catalog(ctx)
	if err != nil {
		return Summary{Cluster: a.Cluster, Broker: a.Broker}, err
	}
	return c.summarize(ctx)
}

// latestState returns the snapshots from which a restore without a time can begin, and where that restore ends.
func (c *catalog) latestState(ctx context.Context) ([]snapshot, *ending, error) {
	l, usable, err := c.choose(ctx, latest)
	if err != nil {
		return nil, nil, err
	}
	end, err := c.ending(ctx, l)
	return usable, end, err
}

func (c *catalog) summarize(ctx context.Context) (Summary, error) {
	s := Summary{Cluster: c.Cluster, Broker: c.Broker}
	usable, end, err := c.latestState(ctx)
	if err != nil {
		return s, err
	}
	s.ToMs = end.TimeMs
	s.LogEnd = end.LogEnd
	s.Closed = end.closed
	fromMs, err := c.earliest(ctx)
	s.FromMs = min(fromMs, usable[0].timeMs)
	for _, kept := range c.snapshots {
		if kept.timeMs >= s.FromMs {
			s.Snapshots++
		}
	}
	return s, cmp.Or(end.damage, err)
}

// Check reads every object that a restore of some time needs. progress may be nil.
func (a *Archive) Check(ctx context.Context, progress func(stage string, done, total int64)) (Summary, error) {
	for {
		c, err := a.catalog(ctx)
		if err != nil {
			return Summary{Cluster: a.Cluster, Broker: a.Broker}, err
		}
		s, err := c.check(ctx, progress)
		if !errors.Is(err, fs.ErrNotExist) || !c.cleanedSince(ctx) {
			return s, err
		}
	}
}

// cleanedSince reports whether a cleaning has run, which deletes links and manifests before what they name.
func (c *catalog) cleanedSince(ctx context.Context) bool {
	now, err := c.catalog(ctx)
	return err == nil && (slices.ContainsFunc(c.links, func(w writerName) bool { return !slices.Contains(now.links, w) }) ||
		slices.ContainsFunc(c.snapshots, func(s snapshot) bool { return !slices.Contains(now.snapshots, s) }))
}

func (c *catalog) check(ctx context.Context, progress func(string, int64, int64)) (Summary, error) {
	summary, err := c.summarize(ctx)
	if err != nil {
		return summary, err
	}
	n, kept, err := c.needs(ctx, 0)
	if err != nil {
		return summary, err
	}
	pieces := make(map[string]piece)
	for _, s := range kept {
		m, err := c.getManifest(ctx, s)
		if err != nil {
			return summary, err
		}
		maps.Copy(pieces, m.Pieces)
		summary.Damaged = m.damaged()
	}
	objects := (&manifest{Pieces: pieces}).objects()
	for _, w := range slices.Sorted(maps.Keys(n.segments)) {
		run, err := c.checkedRun(ctx, n, w)
		if err != nil {
			return summary, err
		}
		objects = append(objects, run...)
	}
	summary.Objects = len(objects) + len(kept)
	meter := newMeter(progress, "checked", objects)
	var buffer bytes.Buffer
	return summary, c.each(ctx, objects, func(i int, body []byte) error {
		name := objects[i].Name
		meter.add(objects[i].Size)
		if strings.HasPrefix(name, segmentsDir) {
			_, err := readSegment(name, body, &buffer)
			return err
		}
		return unpack(name, body, func(content io.Reader) error {
			length, err := io.Copy(io.Discard, content)
			if err == nil && length != pieces[name].Length {
				err = fmt.Errorf("%w: it has %d bytes instead of %d", ErrDamaged, length, pieces[name].Length)
			}
			return err
		})
	})
}

// checkedRun lists the segments of a writer, which must reach as far as a link or a manifest says.
func (c *catalog) checkedRun(ctx context.Context, n *needs, w writerName) ([]bucket.Object, error) {
	span := n.segments[w]
	run, err := c.segments(ctx, step{Writer: w, Segments: latest}, span.first)
	if end := span.first + int64(len(run)); err == nil && end < span.vouched {
		err = missing(nameOf(segmentsDir, w, end))
	}
	return run, err
}
