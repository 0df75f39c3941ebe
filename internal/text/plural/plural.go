// Package plural makes English words agree with a number.
package plural

import (
	"fmt"
	"strings"
)

// Count returns n followed by words. They are a noun that takes an s, or both forms: "message is|messages are".
func Count[N ~int | ~int32 | ~int64 | ~uint32 | ~uint64](n N, words string) string {
	one, many, both := strings.Cut(words, "|")
	switch {
	case n == 1:
		return "1 " + one
	case !both:
		many = one + "s"
	}
	return fmt.Sprintf("%d %s", n, many)
}
