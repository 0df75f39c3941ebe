package textlines

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func read(from io.Reader) (lines []string, err error) {
	err = Each(from, func(number int, line []byte) error {
		lines = append(lines, fmt.Sprintf("%d:%s", number, line))
		return nil
	})
	return lines, err
}

func TestEach_ReadsFilesAsPeopleSaveThem(t *testing.T) {
	for _, text := range []string{
		"a\n\n订\n", "a\r\n\r\n订", "\ufeffa\r\n\r\n订\r\n\r\n", "\ufeffa\n\ufeff\n\ufeff订\n",
		"a\r\r订\r", "a\r \t\u3000\r\n订\n\x1a",
		"\xff\xfea\x00\r\x00\n\x00\n\x00\xa2\x8b", "\xfe\xff\x00a\x00\n\x00\n\x8b\xa2",
	} {
		got, err := read(iotest.OneByteReader(strings.NewReader(text)))
		assert.True(t, err == nil && slices.Equal(got, []string{"1:a", "3:订"}), "%q reads as %q, %v", text, got, err)
	}
}

func TestEach_WithholdsALineThatAnErrorHasCut(t *testing.T) {
	broken := errors.New("broken")
	got, err := read(io.MultiReader(strings.NewReader("whole\nha"), iotest.ErrReader(broken)))
	assert.ErrorIs(t, err, broken)
	assert.EqualSlices(t, got, []string{"1:whole"})
	long := strings.NewReader(strings.Repeat("x", 1<<20))
	assert.ErrorIs(t, Each(long, func(int, []byte) error { return broken }), broken, "the visitor of a long line")
}
