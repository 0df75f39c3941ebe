package remoting

import "strconv"

// FieldNamespace is the ext field in which any request may name a namespace (namespaceV2).
const FieldNamespace = "ns"

// Field is one entry of a header's extFields.
type Field struct {
	Key, Value []byte
}

// Fields are a header's extFields in the order they arrived in. Header structs decode
// themselves in one pass over All; single lookups use Get.
type Fields struct {
	list    []Field
	scratch []byte // unescaped values
	// ends tells, by the class of a key, after which field the list has no such key. Most searches then look at one field or none.
	ends [keyClasses]int32
}

const keyClasses = 64

// classOf is a hash that costs next to nothing, and nothing for a constant key.
func classOf[T string | []byte](key T) byte {
	if len(key) == 0 {
		return 0
	}
	return (byte(len(key))*8 + key[0]) % keyClasses
}

// All returns the fields. The slice aliases f, and the caller must not change it.
func (f *Fields) All() []Field { return f.list }

// Len returns the number of fields.
func (f *Fields) Len() int { return len(f.list) }

// Reset removes all fields and keeps the buffers.
func (f *Fields) Reset() {
	f.list, f.scratch = f.list[:0], f.scratch[:0]
	clear(f.ends[:])
}

// assign replaces the fields with those of other, whose keys and values they then alias.
func (f *Fields) assign(other *Fields) {
	f.list, f.scratch = append(f.list[:0], other.list...), f.scratch[:0]
	f.ends = other.ends
}

// Add appends a field; key and value are kept, not copied.
func (f *Fields) Add(key, value []byte) {
	f.list = append(f.list, Field{})
	// Writing in place avoids a copy of the struct.
	last := &f.list[len(f.list)-1]
	last.Key, last.Value = key, value
	f.ends[classOf(key)] = int32(len(f.list))
}

// take is Add for a decoder. It keeps one field beyond the limit, by which Decode knows.
func (f *Fields) take(key, value []byte) {
	if len(f.list) <= maxFields {
		f.Add(key, value)
	}
}

// Set appends a field given as strings.
func (f *Fields) Set(key, value string) { f.Add([]byte(key), []byte(value)) }

// Get returns the value of the last field named key.
func (f *Fields) Get(key string) ([]byte, bool) {
	for i := int(f.ends[classOf(key)]) - 1; i >= 0; i-- {
		if string(f.list[i].Key) == key {
			return f.list[i].Value, true
		}
	}
	return nil, false
}

// ReplaceInt changes the value of every field named key. It does not modify the frame.
func (f *Fields) ReplaceInt(key string, value int64) {
	for i := range f.list {
		if string(f.list[i].Key) == key {
			f.list[i].Value = strconv.AppendInt(nil, value, 10)
		}
	}
}
