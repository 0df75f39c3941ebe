// Package timer (internal to WheelMQ) stores timer messages by the second they are due in. It has formats and data
// structures only: no background goroutine, clock or topic. docs/internals/formats.md describes the file formats.
//
// A [Timeline] is split at a whole hour one to two hours ahead.
//
// # Near entries
//
// An entry due before the split is an 18-byte reference to a commit log record (block.go). The wheel (wheel.go) has one slot
// per second, which points to a chain of blocks of up to 64 entries in the timer log (timerlog.go). A block that is
// not full stays in memory, and a checkpoint writes it (near.go).
//
// A record may leave the page cache before it is due, and random reads limit a slow disk to a few thousand messages a second. A
// [Stage] keeps copies of such records in the far format, sorted by due time (stage.go). Unlike far entries they are not needed for
// recovery, because the commit log keeps the originals.
//
// # Far entries
//
// An entry due after the split is a copy of the whole record (record.go). It is appended to the segment of its hour,
// or of its UTC day if that is more than two days away (far.go, segment.go). As time passes, jobs split a day into
// hours and sort an hour into a run, in which the records of a second are adjacent (jobs.go, sort.go, run.go).
// So a record moves to a new file at most twice, no timer needs the commit log for more than about two hours, and a burst
// that was sent long ago is read sequentially, about ten times as fast as by random reads.
//
// The alternatives cost more. RocketMQ's chain of single entries is read backwards, one entry at a time. An insert
// into a sorted key-value store takes several times as long. Per-second files of references leave the payloads in
// the commit log, where cold random reads limit a burst to a few thousand messages a second.
//
// A far message is written twice, to the commit log and here. Replicas and recovery learn timers from the log, and with
// the log alone one timer would keep a year of it.
//
// # Durability
//
// The owner calls [Timeline.State] and [Timeline.Sync], saves the state, and calls [Timeline.Saved] (state.go). Only
// then are obsolete files deleted (clean.go). [Open] truncates every file to the saved state (recover.go), or scans
// the far files if there is none (scan.go).
//
// Blocks and far records have checksums. Segments are in commit log order, so the original of a corrupt record is between
// those of its neighbours (coverage.go). Readers and jobs report that range (damage.go), and the owner searches it.
package timer
