package storeimport

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/message"
)

const (
	rocksDBHalfTopic = "RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC"
	rocksDBOpTopic   = "RMQ_SYS_ROCKSDB_TRANS_OP_HALF_TOPIC"
	// propertyHalfOffset is, on an op record, the log offset of its half message.
	propertyHalfOffset = "TRANS_OFFSET"
	// lastHalfKey is the entry with the log offset of the last half message that RocksDB has seen.
	lastHalfKey = "lastOffsetPy"
)

// openHalves holds the number of checks of each open transaction, by the log offset of its half message.
type openHalves map[int64]int32

// convertTransactions appends the open half messages of transRocksDBEnable to the ordinary half topic.
func (j *job) convertTransactions() error {
	q := j.store.Queue([]byte(rocksDBHalfTopic), 0)
	if q == nil {
		return nil
	}
	j.converted("RocksDB transactions", messagesDir)
	open := make(openHalves)
	last, err := j.readHalves(open)
	if err == nil {
		// RocksDB follows the log, and may be behind it.
		err = j.store.Scan(j.scanStart(last), func(v *message.View) error {
			open.follow(v, j.dledger.formerOffset(v.CommitLogOffset), last)
			return j.ctx.Err()
		})
	}
	for _, offset := range slices.Sorted(maps.Keys(open)) {
		if err == nil {
			err = j.withRecord(offset, func(v *message.View) error { return j.appendHalf(v, open[offset]) })
		}
	}
	if err != nil {
		return fmt.Errorf("transactions: %w", err)
	}
	return nil
}

// scanStart returns the start of the log file that holds an offset, where a record begins for sure.
func (j *job) scanStart(offset int64) int64 { return max(0, offset-offset%max(1, j.logFileSize)) }

// readHalves reads RocksDB. A key is the log offset i8 and "@topic@id", and a value is checks i4 and size i4.
func (j *job) readHalves(open openHalves) (last int64, err error) {
	last = -1
	err = j.each(messagesDir, transactionFamily, func(key, value []byte) error {
		switch {
		case len(key) < 8 || len(value) != 8:
			return unknownEntry("a transaction", key)
		case string(key) == lastHalfKey:
			last = int64(binary.BigEndian.Uint64(value))
		default:
			open[int64(binary.BigEndian.Uint64(key))] = int32(binary.BigEndian.Uint32(value))
		}
		return nil
	})
	return last, err
}

// follow applies a record that RocketMQ had at a log offset.
func (open openHalves) follow(v *message.View, at, lastKnown int64) {
	switch {
	case string(v.Topic) == rocksDBHalfTopic && at > lastKnown:
		open[at] = 0
	case string(v.Topic) == rocksDBOpTopic:
		text, _ := message.PropertyGet(v.Properties, propertyHalfOffset)
		if offset, err := strconv.ParseInt(string(text), 10, 64); err == nil {
			delete(open, offset)
		}
	case v.SysFlag&message.SysFlagTransactionMask == message.SysFlagCommit:
		delete(open, v.PreparedTransactionOffset)
	}
}

func (j *job) appendHalf(v *message.View, checks int32) error {
	properties := message.PropertyRemove(nil, v.Properties, message.PropertyCheckTimes)
	if checks > 0 {
		properties = message.PropertyAppend(properties, message.PropertyCheckTimes, strconv.Itoa(int(checks)))
	}
	return j.appendAgain(v, message.TopicTransHalf, properties)
}
