package stray

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestIs_KnowsTheNamesInAnyCase(t *testing.T) {
	for _, name := range []string{"Desktop.ini", "System Volume Information", "$Recycle.Bin", "@eaDir", "#recycle", "Icon\r", "Icon"} {
		assert.Equal(t, Is(name), name != "Icon", name)
	}
}
