package storeimport

import (
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/disk/rocksdb"
)

// RocketMQ's databases and their column families, apart from those of the tables.
const (
	separateQueuesDir = "consumequeue_rocksdb"
	unitFamily        = ""
	boundsFamily      = "offset"

	messagesDir       = "rocksdbstore"
	indexFamily       = ""
	timerFamily       = "timer"
	transactionFamily = "trans"

	popDir    = "kvStore"
	popFamily = "popState"
)

// each visits a column family of the original.
func (j *job) each(dir, family string, visit func(key, value []byte) error) error {
	return rocksdb.Each(j.from, dir, family, func(key, value []byte) error {
		if err := j.ctx.Err(); err != nil {
			return err
		}
		return visit(key, value)
	})
}

var errFound = errors.New("found")

func (j *job) hasKeys(dir, family string) (bool, error) {
	err := j.each(dir, family, func(_, _ []byte) error { return errFound })
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

func unknownEntry(what string, key []byte) error {
	return fmt.Errorf("the entry %q is not %s of RocketMQ 5.5", key, what)
}

// cutName splits off a name that follows its length, of width bytes, and some separators.
func cutName(b []byte, width, separators int) (name, rest []byte, ok bool) {
	start := width + separators
	if len(b) < start {
		return nil, nil, false
	}
	var length uint64
	for _, digit := range b[:width] {
		length = length<<8 | uint64(digit)
	}
	if length > uint64(len(b)-start) {
		return nil, nil, false
	}
	return b[start:][:length], b[start:][length:], true
}
