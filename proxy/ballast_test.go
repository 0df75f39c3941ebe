package proxy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestBallast_IsHeldOnlyWhileBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b ballast
		for _, apart := range []time.Duration{10 * time.Millisecond, 100 * time.Microsecond, time.Second} {
			for range 3 * busyCalls {
				b.count()
				time.Sleep(apart)
			}
			synctest.Wait()
			b.mu.Lock()
			held := b.weight != nil
			b.mu.Unlock()
			assert.Equal(t, held, apart < time.Millisecond, "a call every %v: held", apart)
		}
	})
}
