package subscription_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/subscription"
)

func TestAStoredWildcardKeepsItsMeaning(t *testing.T) {
	for stored, copied := range map[string]string{"no": "true", "": "", "False": "False"} {
		c := &subscription.Config{Attributes: map[string]string{"lite.sub.wildcard": stored}}
		if got := subscription.LiteOf(c).Wildcard; got != (stored != "False") {
			t.Errorf("%q means %v", stored, got)
		}
		if got := subscription.AttributeEdits(c)["+lite.sub.wildcard"]; got != copied {
			t.Errorf("%q is copied as %q, want %q", stored, got, copied)
		}
	}
}
