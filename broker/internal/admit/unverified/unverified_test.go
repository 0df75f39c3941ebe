package unverified

import (
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func TestResolve_LetsOnlyAStoredMessageLeaveItsGroup(t *testing.T) {
	r := rig.New(t)
	r.Must(r.Store.Start()) // for the index
	r.Put("T", "m", "UNIQ_KEY=1 TAGS=stored")
	r.Put("T", "reused", "UNIQ_KEY=1 TAGS=second")
	r.Put("%DLQ%H", "m", "UNIQ_KEY=1")
	const marked = Property + "=consumer TAGS=changed "
	for _, c := range []struct{ topic, body, props, want string }{
		{"%RETRY%G", "m", marked + "RETRY_TOPIC=T UNIQ_KEY=1", "TAGS.stored"},
		{"%RETRY%G", "reused", marked + "RETRY_TOPIC=T UNIQ_KEY=1", "TAGS.second"},
		{"%RETRY%G", "other", marked + "RETRY_TOPIC=T UNIQ_KEY=1", "no original"},
		{"%RETRY%G", "m", marked + "RETRY_TOPIC=T UNIQ_KEY=2", "no original"},
		{"%RETRY%G", "m", marked + "RETRY_TOPIC=%DLQ%H UNIQ_KEY=1", "no original"},
		{"%DLQ%G", "m", Property + "=stranger RETRY_TOPIC=T UNIQ_KEY=1", "without a right"},
		{"U", "m", marked, "TAGS.changed"},
	} {
		if v, err := Resolve(r.Store, r.Put(c.topic, c.body, c.props)); err != nil {
			r.Says(err, c.want)
		} else {
			r.Says(string(v.Properties), c.want)
		}
	}
	forged := *r.Put("%DLQ%G", "m", marked+"RETRY_TOPIC=T UNIQ_KEY=1")
	forged.Flag, forged.SysFlag = 7, message.SysFlagCompressed
	forged.Body = []byte("x\x9c\xcb\x05\x00\x00n\x00n") // "m" by zlib
	forged.BornTimestamp, forged.BornHost = 7, netip.AddrPort{}
	r.Is(rig.Made(Resolve(r.Store, &forged)).RecordFor("T", 0, nil), r.At(0).RecordFor("T", 0, nil))
	r.Is(sameBody(&forged, r.At(0)), true) // the original may be the compressed one
}
