package filter

import (
	"slices"
	"strings"
)

// MistypedTag returns the first tag of an expression that looks like a list, a pattern or a quotation, or "". A filter would
// take it for the name of one tag.
func MistypedTag(expression string) string {
	if strings.TrimSpace(expression) == subAll {
		return ""
	}
	tags := Split(expression)
	if i := slices.IndexFunc(tags, looksMistyped); i >= 0 {
		return tags[i]
	}
	return ""
}

func looksMistyped(tag string) bool {
	return strings.ContainsAny(tag, "|｜,，*") || strings.IndexAny(tag, `"'“‘`) == 0
}
