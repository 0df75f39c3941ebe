package config

import "github.com/wheelmq/wheelmq/internal/text/typo"

// Nearest returns the name closest to word within two edits, ignoring case, or "".
func Nearest(word string, names []string) string {
	best, at := "", 3
	for _, name := range names {
		// Compare lengths first: word comes from the network and may be huge.
		if len(word) >= len(name)+at || len(name) >= len(word)+at {
			continue
		}
		if d := typo.Distance(word, name); d < at {
			best, at = name, d
		}
	}
	return best
}
