package retries

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/rig"
)

// open returns a service in whose topic %RETRY%G_T the group G has two pop retries, beside one of the group G_T.
func open(r *rig.Rig) (*Service, *move) {
	m := &move{group: "G", from: "%RETRY%G_T", origin: "T", to: func(string) string { return "%RETRY%G+T" }}
	r.Group("G_T")
	r.Put(m.from, "a", "ORIGIN_GROUP=G")
	r.Put(m.from, "foreign", "ORIGIN_GROUP=G_T")
	r.Put(m.from, "b", "ORIGIN_GROUP=G")
	r.Offsets.Commit([]byte("G"), []byte(m.from), 0, 0)
	return New(Options{
		Store: r.Store, Appender: r.Appender, Park: r.Park, Topics: r.Topics, Groups: r.Groups, Offsets: r.Offsets, Pops: r.Pops(), WireClock: r.Clock, Log: r.Log,
	}), m
}

func TestMove_CopiesEachRetryOnceWhateverTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s, m := open(r)
		r.Retry(func() error { return rig.Err(s.moveBatch(m)) })
		r.Is(r.Bodies(m.to("T")), "[a b]")
	})
}

func TestRetries_StayUntilTheirCopiesAreDurable(t *testing.T) {
	for want, spoil := range map[string]func(*rig.Rig){
		rig.Failed:       func(r *rig.Rig) { r.Disk.Broken.Store(true) },
		"being repaired": func(r *rig.Rig) { r.Damage(r.At(0), true) },
	} {
		for _, deletes := range []bool{false, true} {
			r := rig.New(t)
			s, m := open(r)
			spoil(r)
			if deletes {
				r.Says(s.DeleteTopic(m.from, func(string) error { return nil }), want)
			}
			r.Says(rig.Err(s.moveBatch(m)), want)
			r.Is(s.position("G", r.Queue(m.from)), 0)
		}
	}
}
