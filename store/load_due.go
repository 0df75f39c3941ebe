package store

import "github.com/wheelmq/wheelmq/internal/disk/priority"

// DueReads returns the gate through which the delay services announce their reads. Load and Scrub yield to them.
func (s *Store) DueReads() *priority.Gate { return s.dueReads }

// bridgesDue limits the reads for sparse due records. A cloud volume limits bytes and requests separately, and several delay levels
// each read their own part of the log. Bridging every gap would exhaust the bytes, and bridging none the requests. Reads of one to
// two times maxGap use both about equally.
func bridgesDue(read extent, gap int64) bool {
	return gap <= maxGap/2 || (gap <= maxGap && read.to-read.from+gap <= 2*maxGap)
}

// LoadDue is Load for records that will be due within seconds. It reads all units, which must be in the order of the log, and
// returns the bytes that they now occupy in memory. The store does not free these pages, because a consumer that catches up
// would otherwise displace them.
func (s *Store) LoadDue(units []Unit) (bytes int64) {
	for len(units) > 0 && !s.closing() {
		extents, n := s.extentsOf(units, maxReads*chunkSize, bridgesDue)
		for _, one := range extents {
			s.loaded.keep(one)
			one.file.fetch(one.from, one.to)
			bytes += max(one.to-one.from, pageSize)
		}
		// Waiting also maps the pages, which keeps those that were already cached from being evicted next.
		for _, one := range extents {
			one.file.await(one.from, one.to)
		}
		units = units[n:]
	}
	return bytes
}
