package subscription_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestAStoredWildcardKeepsItsMeaning(t *testing.T) {
	for stored, copied := range map[string]string{"no": "true", "": "", "False": "False"} {
		c := &subscription.Config{Attributes: map[string]string{"lite.sub.wildcard": stored}}
		assert.Equal(t, subscription.LiteOf(c).Wildcard, stored != "False", "%q means", stored)
		assert.Equal(t, subscription.AttributeEdits(c)["+lite.sub.wildcard"], copied, "%q is copied as", stored)
	}
}
