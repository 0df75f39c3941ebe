package plaintext

import "strings"

// Narrow replaces the full-width characters of Chinese input methods, and the dashes of word processors, by ASCII. It
// drops invisible marks, and leaves one space between words.
func Narrow(text string) string {
	narrowed := strings.Map(func(r rune) rune {
		switch r {
		case '\ufeff', '\u200b', '\u200e', '\u200f':
			return -1
		case '\u2010', '\u2011', '\u2013', '\u2212':
			return '-'
		case '。':
			return '.'
		}
		if r >= '！' && r <= '～' {
			return r - '！' + '!'
		}
		return r
	}, text)
	return strings.Join(strings.Fields(narrowed), " ")
}
