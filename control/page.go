package control

import "github.com/wheelmq/wheelmq/internal/model/compression"

// MaxPageBytes ends a page of messages early, as soon as their sizes add up to it.
const MaxPageBytes = 8 << 20

// Size estimates the bytes that a listed message takes in memory.
func (m Message) Size() int {
	const fixed, perProperty = 128, 32
	size := fixed + len(m.Body)
	for name, value := range m.Properties {
		size += perProperty + len(name) + len(value)
	}
	return size
}

// pageBudget counts what the messages of one page take.
type pageBudget struct {
	contents compression.Budget
	bytes    int
}

func (b *pageBudget) full() bool { return b.bytes >= MaxPageBytes }

// add decompresses a message, if a list does that, and counts it.
func (b *pageBudget) add(m *Message) {
	m.decompress(&b.contents)
	b.bytes += m.Size()
}
