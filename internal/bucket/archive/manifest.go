package archive

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/bucket"
	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/disk/sparse"
	"github.com/wheelmq/wheelmq/store/backup"
)

// A manifest lists the files of a snapshot. Their bytes lie one after the other in pieces, so that the number of requests
// follows the bytes and not the files. A later manifest names the same pieces for the files that have not changed.
type manifest struct {
	backup.Summary
	Files  []file           `json:"files"`
	Pieces map[string]piece `json:"pieces"` // by the name of the object
}

type file struct {
	backup.File
	Extents []extent `json:"extents,omitempty"` // the first Length bytes, in order
}

type extent struct {
	Piece  string `json:"piece"`
	At     int64  `json:"at"` // in the piece's content
	Length int64  `json:"length"`
}

type piece struct {
	Size   int64 `json:"size"`   // of the object
	Length int64 `json:"length"` // of its content
}

func (a *Archive) getManifest(ctx context.Context, s snapshot) (*manifest, error) {
	m := new(manifest)
	if err := a.getJSON(ctx, s.name, m); err != nil {
		return nil, err
	}
	for _, f := range m.Files {
		length := int64(0)
		for _, e := range f.Extents {
			if p, listed := m.Pieces[e.Piece]; listed && e.At >= 0 && e.Length > 0 && e.Length <= p.Length-e.At {
				length += e.Length
			} else {
				return nil, fmt.Errorf("%w: %s puts %q outside its pieces", ErrDamaged, s.name, f.Name)
			}
		}
		if !filename.IsLocal(f.Name) || length != f.Length || f.Length > f.Size {
			return nil, fmt.Errorf("%w: the entry %q of %s is invalid", ErrDamaged, f.Name, s.name)
		}
	}
	return m, nil
}

// objects returns the pieces by name.
func (m *manifest) objects() (list []bucket.Object) {
	for _, name := range slices.Sorted(maps.Keys(m.Pieces)) {
		list = append(list, bucket.Object{Name: name, Size: m.Pieces[name].Size})
	}
	return list
}

func (m *manifest) damaged() (records int) {
	for _, f := range m.Files {
		records += f.Damaged
	}
	return records
}

// A placed extent knows where its bytes belong.
type placed struct {
	extent
	file   string
	offset int64
}

// placements returns the extents of each piece, in the piece's order.
func (m *manifest) placements() map[string][]placed {
	byPiece := make(map[string][]placed)
	for _, f := range m.Files {
		offset := int64(0)
		for _, e := range f.Extents {
			byPiece[e.Piece] = append(byPiece[e.Piece], placed{e, f.Name, offset})
			offset += e.Length
		}
	}
	for _, list := range byPiece {
		slices.SortFunc(list, func(a, b placed) int { return cmp.Compare(a.At, b.At) })
	}
	return byPiece
}

// create makes the files of a snapshot, filled with zeros.
func (m *manifest) create(root string) error {
	for _, f := range m.Files {
		if err := sparse.Make(filename.Join(root, f.Name), f.Size); err != nil {
			return err
		}
	}
	return nil
}

// fill writes the extents of one piece into the files of create.
func fill(root string, extents []placed, content io.Reader) error {
	at := int64(0)
	for _, e := range extents {
		if e.At < at {
			return errLengths
		}
		if _, err := io.CopyN(io.Discard, content, e.At-at); err != nil {
			return err
		}
		if err := sparse.Fill(filename.Join(root, e.file), content, e.offset, e.Length); err != nil {
			return err
		}
		at = e.At + e.Length
	}
	return nil
}
