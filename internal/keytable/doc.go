// Package keytable is an ordered map of byte keys to small values on a region.FS. Its memory does not grow with the
// number of keys, and it writes in proportion to the changes.
//
// Changes go into a table in memory. When that is large, or when the owner takes a checkpoint, it becomes a run: an
// immutable sorted file with checksums, an index and a Bloom filter. One goroutine merges runs of similar size, so
// there are about log(n) of them. A lookup asks them from the newest to the oldest. docs/formats.md describes the files.
//
// The table has no log of its own. Its owner saves it with its own checkpoint, and after a crash replays the commit log
// from there:
//
//	snapshot := table.Snapshot() // together with the offset in the commit log that it covers
//	state, err := snapshot.Sync()
//	snapshot.Release()
//	// write state and offset into the checkpoint, durably
//	table.Saved(state)
//
// Merges free no space until the next Saved, so the owner also takes a checkpoint when Changed says so.
package keytable
