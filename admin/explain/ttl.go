package explain

import (
	"context"
	"fmt"
	"strconv"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/remoting"
)

// isOver reports whether a group does not get a message because of its time to live. passed means that the group's offset
// is past it.
func isOver(e remoting.Expiry, passed bool) bool { return e.LeftOut || (e.Over && !passed) }

func overFor(g Group, e remoting.Expiry) Group {
	g.State, g.Says = Expired, "will not receive it: its time to live ended at "+instant(e.AtMs)
	if e.LeftOut {
		g.Says = "skipped it: its time to live ended at " + instant(e.AtMs)
	}
	return g
}

// withExpiry adds to the state of a message that has not expired for a group.
func (x *explainer) withExpiry(g Group, e remoting.Expiry) Group {
	switch {
	case g.State == Consumed && e.Forgotten && g.AtMs == 0:
		g.inferred, g.retries = false, 0
		g.Says = "has consumed it, or skipped it after its time to live ended at " + instant(e.AtMs) + ": the broker cannot tell which"
	case (g.State == Stored || g.State == Retried) && e.AtMs != 0 && !e.Over:
		g.Says += fmt.Sprintf("; it expires %s, %s", instant(e.AtMs), until(e.AtMs, x.now))
	}
	return g
}

// expiredLetter describes a dead letter that was made because its message had expired, or returns "".
func expiredLetter(m *admin.Message) string {
	ms, err := strconv.ParseInt(m.Properties[ttl.PropertyExpired], 10, 64)
	if err != nil {
		return ""
	}
	return "because its time to live ended at " + instant(ms)
}

// endOfRetry returns when the waiting retry of a group expires, or 0. It lives as long as the original.
func (x *explainer) endOfRetry(ctx context.Context, v *view) (ms int64, err error) {
	original := x.h.visible
	fromMs, err := strconv.ParseInt(v.waiting.Properties[ttl.PropertyFrom], 10, 64)
	if err != nil || original == nil {
		return 0, nil
	}
	f, _, _, err := x.c.Flight(ctx, x.brokers[original.Broker], v.group, original)
	if err != nil || f.Replaced || f.Expiry.AtMs == 0 {
		return 0, err
	}
	originalFromMs, err := strconv.ParseInt(original.Properties[ttl.PropertyFrom], 10, 64)
	if err != nil {
		originalFromMs = original.StoreMs
	}
	return fromMs + f.Expiry.AtMs - originalFromMs, nil
}
