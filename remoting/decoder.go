package remoting

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"
)

// Decoder is Decode for a stream of frames. Clients repeat nearly the same JSON header, so a Decoder caches one header
// template for each request code. It compares the constant text, and parses only the values that have been seen to vary. The
// zero value is ready to use. A Decoder is not safe for concurrent use.
type Decoder struct {
	kinds [maxForms]uint64 // see kindOf
	forms [maxForms]*form
	next  int // the template to evict for a new kind
	// strangers counts the cache misses for request kinds that have no template.
	strangers misses
}

var decoders = sync.Pool{New: func() any { return new(Decoder) }}

// DecodePooled decodes with a shared Decoder. It is for callers that are too numerous to own one, which takes tens of KiB.
func DecodePooled(frame []byte, cmd *Command) error {
	d := decoders.Get().(*Decoder)
	defer decoders.Put(d)
	return d.Decode(frame, cmd)
}

// These limits bound the memory of a Decoder.
const (
	maxForms      = 8
	maxFormBytes  = 2048
	maxFormFields = 32
)

// A form is a header template: a decoded header, split at the values that vary.
type form struct {
	gaps   []gap
	tail   []byte // the text after the last gap
	cmd    Command
	misses misses
}

// A gap is a template's placeholder for a value that varies.
type gap struct {
	before []byte // the text since the previous gap, with the quote that opens a string
	field  int    // an index of the extFields, or opaqueField
}

const opaqueField = -1

// A place is the position, found by the scanner, of a value that can become a gap.
type place struct{ from, to, field int }

// misses counts the headers that had to be parsed in full.
type misses uint

// count records a miss and reports whether to rebuild the template. Rebuilding allocates, and is useless for a client that
// reorders its fields, so it backs off exponentially to once in 1,024 misses.
func (m *misses) count() (learn bool) {
	*m++
	return *m&(*m-1) == 0 || *m%1024 == 0
}

// Decode returns the same results as the package-level Decode. The slices of cmd may also alias the Decoder's memory, which
// never changes.
func (d *Decoder) Decode(frame []byte, cmd *Command) error {
	header, err := openFrame(frame, cmd)
	if err != nil {
		return err
	}
	if cmd.Serialize != SerializeJSON || len(header) < kindEnd {
		return decodeHeader(header, cmd)
	}
	kind := kindOf(header)
	i := slices.Index(d.kinds[:], kind)
	var known *form
	if i >= 0 {
		known = d.forms[i]
	}
	if known != nil && known.fill(header, cmd) {
		return nil
	}
	if err := decodeHeader(header, cmd); err != nil {
		return err
	}
	switch {
	case len(header) > maxFormBytes || cmd.Ext.Len() > maxFormFields:
	case known != nil && known.misses.count():
		d.forms[i] = known.merge(header)
	case known == nil && (d.forms[d.next] == nil || d.strangers.count()):
		d.kinds[d.next], d.forms[d.next] = kind, new(form).merge(header)
		d.next = (d.next + 1) % maxForms
	}
	return nil
}

const kindEnd = len(`{"code":`) + 8

// kindOf returns the cache key of a header: the eight bytes that start where clients write the request code.
func kindOf(header []byte) uint64 { return binary.LittleEndian.Uint64(header[kindEnd-8:]) }

// fill decodes a header that differs from the form only in the gaps. For any other header it returns false, and leaves cmd
// undefined.
func (f *form) fill(header []byte, cmd *Command) bool {
	if !bytes.HasSuffix(header, f.tail) {
		return false
	}
	cmd.Code = f.cmd.Code
	cmd.Language = f.cmd.Language
	cmd.Version = f.cmd.Version
	cmd.Opaque = f.cmd.Opaque
	cmd.Flag = f.cmd.Flag
	cmd.Remark = f.cmd.Remark
	cmd.Ext.assign(&f.cmd.Ext)
	s, at := scanner{b: header, scratch: &cmd.Ext.scratch}, 0
	for i := range f.gaps {
		g := &f.gaps[i]
		if !bytes.HasPrefix(header[at:], g.before) {
			return false
		}
		at += len(g.before)
		if g.field == opaqueField {
			at = compactNumber(header, at, &cmd.Opaque)
		} else {
			cmd.Ext.list[g.field].Value, at = s.textFrom(at)
		}
		if at == 0 {
			return false
		}
	}
	return len(header)-at == len(f.tail)
}

// merge returns the form of a valid header. Its gaps are those of f and the fields whose values differ from f's.
func (f *form) merge(header []byte) *form {
	text, next := bytes.Clone(header), &form{misses: f.misses}
	var places []place
	s := scanner{b: text, scratch: &next.cmd.Ext.scratch, places: &places}
	_ = s.header(&next.cmd) // the caller has decoded the same bytes
	at := 0
	for _, p := range places {
		if p.field == opaqueField || f.varies(&next.cmd.Ext.list[p.field]) {
			next.gaps = append(next.gaps, gap{before: text[at:p.from], field: p.field})
			at = p.to
		}
	}
	next.tail = text[at:]
	return next
}

func (f *form) varies(field *Field) bool {
	if value, ok := f.cmd.Ext.Get(string(field.Key)); ok && !bytes.Equal(value, field.Value) {
		return true
	}
	return slices.ContainsFunc(f.gaps, func(g gap) bool {
		return g.field != opaqueField && bytes.Equal(f.cmd.Ext.list[g.field].Key, field.Key)
	})
}
