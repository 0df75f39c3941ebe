package broker

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/wheelmq/wheelmq/broker/offset"
)

// restoredFile exists from a restore until the running consumers have had their time to return.
const restoredFile = "config/wheelmqRestored.json"

type restoredMark struct {
	LogEnd int64 `json:"logEnd"`
}

func (b *Broker) markRestored() error {
	text, err := json.Marshal(restoredMark{b.store.LogEnd()})
	return errors.Join(err, b.store.WriteFile(restoredFile, text))
}

// restored returns nil unless the store has that file.
func (b *Broker) restored() (*offset.Restored, error) {
	text, err := b.store.FS().ReadFile(restoredFile)
	if errors.Is(err, fs.ErrNotExist) || b.opts.restoring {
		return nil, nil
	}
	var mark restoredMark
	if err = cmp.Or(err, json.Unmarshal(text, &mark)); err != nil {
		return nil, fmt.Errorf("broker: read %s: %w: remove the file, and restart the consumers", restoredFile, err)
	}
	end := func(topic []byte, queueID int32) int64 {
		if q := b.store.Queue(topic, queueID); q != nil {
			return q.Search(mark.LogEnd)
		}
		return 0
	}
	return &offset.Restored{End: end, Forget: func() {
		if err := b.store.FS().Remove(restoredFile); err != nil {
			b.opts.Log.WithError(err).Warn("cannot remove " + restoredFile + "; after the next start, consumers may repeat messages")
		}
	}}, nil
}
