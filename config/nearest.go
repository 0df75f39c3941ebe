package config

import "strings"

// Nearest returns the name closest to word within two edits, ignoring case, or "".
func Nearest(word string, names []string) string {
	best, at := "", 3
	for _, name := range names {
		// Compare lengths first: word comes from the network and may be huge.
		if len(word) >= len(name)+at || len(name) >= len(word)+at {
			continue
		}
		if d := Distance(word, name); d < at {
			best, at = name, d
		}
	}
	return best
}

// Distance returns the Levenshtein distance in bytes, ignoring case.
func Distance(a, b string) int {
	a, b = strings.ToLower(a), strings.ToLower(b)
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			diagonal, row[j] = row[j], min(row[j]+1, row[j-1]+1, diagonal+cost)
		}
	}
	return row[len(b)]
}
