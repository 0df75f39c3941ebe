package seed

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/wheelmq/wheelmq/internal/disk/declared"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/backup"
)

// inquiry is the body of GetSeedOffer. It may name the replica's last record.
type inquiry struct {
	BrokerName   string `json:"brokerName"`
	LogOffset    int64  `json:"logOffset"`
	Checksum     uint32 `json:"checksum"`
	ReadsPatches bool   `json:"readsPatches"` // see Master.OlderReplica
}

// offer is the answer to an inquiry.
type offer struct {
	ClockNanos int64  `json:"clockNanos"` // the message clock; 0 if it is virtual
	Epoch      uint64 `json:"epoch,string"`
	LogMin     int64  `json:"logMin"`
	TimersFrom int64  `json:"timersFrom"`         // the timer files need the log from here on
	HasRecord  bool   `json:"hasRecord"`          // the one of the inquiry
	Imported   bool   `json:"imported,omitempty"` // the log does not show what an import has settled
}

// order is the body of the first GetSeed on a connection. The others have none.
type order struct {
	TimersOnly bool  `json:"timersOnly"`
	LogFrom    int64 `json:"logFrom"` // the start of a log file
	// Carried asks for the carried records too. An older replica would refuse their files.
	Carried bool `json:"carried,omitempty"`
}

func (o order) selection() backup.Selection {
	if o.TimersOnly {
		return backup.Selection{Names: declared.Names(declared.TimerSeed), LogFrom: o.LogFrom}
	}
	rules := declared.TimerSeed | declared.Seed
	if o.Carried {
		rules |= declared.CarriedSeed
	}
	return backup.Selection{Names: declared.Names(rules)}
}

// checksum returns the checksum of the record at a log offset, or 0 if there is none.
func checksum(s *store.Store, commitLogOffset int64) uint32 {
	slice, err := record(s, commitLogOffset)
	if err != nil {
		return 0
	}
	defer slice.Release()
	return crc32.ChecksumIEEE(slice.Bytes)
}

// record also reads the records that a new master still hides.
func record(s *store.Store, commitLogOffset int64) (store.Slice, error) {
	const sizeBytes = 4
	if !s.Following() || commitLogOffset < s.Published() {
		return s.Record(commitLogOffset, 0)
	}
	head, err := s.ReadLog(commitLogOffset, sizeBytes)
	if err != nil || len(head.Bytes) < sizeBytes {
		return head, err
	}
	defer head.Release()
	return s.ReadLog(commitLogOffset, int(binary.BigEndian.Uint32(head.Bytes)))
}
