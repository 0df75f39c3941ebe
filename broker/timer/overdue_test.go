package timer_test

import "testing"

// overduePair returns a pair whose master has filed the refused message "a" under a later second than its own.
func overduePair(t *testing.T) (master, standby *lab) {
	master, standby = newPair(t, func(l *lab) { l.saveMs = 1 << 40 })
	master.refuse.Store(new("T"))
	master.send("T", "a", delay(hourMs))
	master.expectBy(60_000, "", 1)
	standby.catchUp(master)
	_, err := master.service.MoveTo(t.Context(), master.idOf("a"), startMs+1500)
	master.must(err)
	master.expectBy(61_000, "", 1)
	return master, standby
}

func TestStandby_OverdueMessageMovedAgain_FiresOnce(t *testing.T) {
	t.Parallel()
	for _, read := range []bool{false, true} {
		master, standby := overduePair(t)
		_, err := master.service.Reschedule(t.Context(), master.idOf("a"), startMs+70_000)
		master.must(err)
		if standby.copyLog(master, standby.store.LogEnd(), master.store.LogEnd()); read {
			standby.settle()
		}
		standby.promote()
		standby.expectBy(2*hourMs, "a+70000 ", 0)
	}
}

func TestStandby_OverdueMessageCancelledByTheNextMaster_StaysCancelled(t *testing.T) {
	t.Parallel()
	old, next := overduePair(t)
	next.catchUp(old)
	old.rejoin(old.store.LogEnd())
	next.refuse.Store(new("T"))
	next.promote()
	next.settle()
	next.must(next.service.Cancel(t.Context(), next.idOf("a")))
	old.catchUp(next)
	old.refuse.Store(nil)
	old.promote()
	old.expectBy(2*hourMs, "", 0)
}
