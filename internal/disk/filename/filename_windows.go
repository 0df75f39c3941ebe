package filename

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// shift moves a forbidden character into Unicode's private use area, as Cygwin and WSL do. Unlike an escape sequence, that
// keeps the longest topic name within the limit of 255 characters. On its own, shift follows the name of a device.
const shift = '\uf000'

// device matches the names that open a device in every directory, even with an extension.
var device = regexp.MustCompile(`(?i)^(CON|PRN|AUX|NUL|CONIN\$|CONOUT\$|(?:COM|LPT)[0-9¹²³])( *(?:\.|$))`)

// toDisk leaves valid names unchanged, including its own results.
func toDisk(name string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		if part != "." && part != ".." {
			parts[i] = device.ReplaceAllString(shiftForbidden(part), "${1}"+string(shift)+"${2}")
		}
	}
	return strings.Join(parts, "/")
}

func shiftForbidden(part string) string {
	var shifted strings.Builder
	for i, c := range []byte(part) {
		trimmed := i == len(part)-1 && (c == '.' || c == ' ') // Windows would drop it silently
		if trimmed || (c > 0 && c < ' ') || strings.IndexByte(`<>:"\|?*`, c) >= 0 {
			shifted.WriteRune(shift + rune(c))
		} else {
			shifted.WriteByte(c)
		}
	}
	return shifted.String()
}

func fromDisk(name string) string {
	original := strings.Map(func(r rune) rune {
		switch {
		case r == shift:
			return -1
		case r > shift && r < shift+utf8.RuneSelf:
			return r - shift
		}
		return r
	}, name)
	if toDisk(original) != name {
		return name // another program has used these characters
	}
	return original
}
