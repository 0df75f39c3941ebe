package typedlist_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/text/typedlist"
)

var spellings = []string{"a:1;b:2", "a:1,b:2", " a:1 , b:2;", "a:1 b:2", "a：1，b：2", "a:1；\u3000b:2\r\n", "\ufeffa:1、b:2\x1a"}

func TestSplit_ServesEveryListOfServers(t *testing.T) {
	for _, list := range spellings {
		var c config.Config
		c.NamesrvAddr, c.ControllerAddr = list, list
		ofFlag, err := admin.ParseNameServers(list)
		for _, got := range [][]string{ofFlag, c.NameServers(), c.Controllers()} {
			assert.NoError(t, err, "%q", list)
			assert.EqualSlices(t, got, []string{"a:1", "b:2"}, "%q", list)
		}
	}
}

func FuzzSplit(f *testing.F) {
	for _, list := range spellings {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		items := typedlist.Split(list)
		again := typedlist.Split(strings.Join(items, ";"))
		assert.True(t, !slices.Contains(items, "") && slices.Equal(items, again), "%q reads as %q, and that as %q", list, items, again)
	})
}
