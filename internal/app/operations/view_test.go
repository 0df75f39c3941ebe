package operations

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func FuzzCursorsAndIDs(f *testing.F) {
	for _, seed := range []string{"", "1.2.3@b", "1.2.3", "@", "d1-0@a", "0@c", "YT0xJmI9ZW5k", "0.123", "%"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		v := twoGroups
		_, err := v.pendingCursors(text)
		assert.False(t, err != nil && !errors.Is(err, control.ErrInvalid), "a pending cursor: %v", err)
		if cursors, err := v.readCursors(text); err != nil && !errors.Is(err, control.ErrInvalid) {
			t.Errorf("a cursor of pages: %v", err)
		} else if again, err := v.readCursors(v.writeCursors(cursors)); err != nil || again.Encode() != cursors.Encode() {
			t.Errorf("%v came back as %v, %v", cursors, again, err)
		}
		if m, own, err := v.owner(text); err == nil && v.qualify(own, m) != text {
			t.Errorf("the ID was read as %q of %s", own, m.Name)
		}
	})
}
