// Package word has the masks with which hot paths look at eight bytes at a time.
package word

// The lowest and the highest bit of each byte.
const (
	EachByte = 0x0101010101010101
	HighBits = 0x80 * EachByte
)
