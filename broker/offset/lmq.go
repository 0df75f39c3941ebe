package offset

import (
	"errors"
	"fmt"
	"io/fs"
)

// lmqFileName replaces fileName in a RocketMQ with enableLmq=true, for ordinary groups too.
const lmqFileName = "lmqConsumerOffset.json"

type lmqFile struct {
	DataVersion dataVersion `json:"dataVersion"`
	OffsetTable byQueue     `json:"offsetTable"`
	// Light holds the offsets of the groups of light queues, by topic@group.
	Light map[string]int64 `json:"lmqOffsetTable"`
}

// importLMQ takes over the offsets of lmqFileName, once for each version of that file. The file stays for RocketMQ.
// A store with both files was run with and without enableLmq: the older file only fills the gaps of the newer.
func (t *Table) importLMQ() error {
	var f lmqFile
	if err := t.opts.Config.Load(lmqFileName, &f); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("offset: read the offsets of a store with enableLmq=true: %w", err)
	}
	version := max(f.DataVersion.Timestamp, 1)
	if version == t.lmqVersion {
		return nil
	}
	newer := t.lmqVersion != 0 || version > t.version.Timestamp
	imported := 0
	for key, offsets := range f.OffsetTable {
		topic, group, ok := splitKey(key)
		if !ok {
			continue
		}
		for queueID, committed := range offsets {
			if p := t.row([]byte(group), []byte(topic)).queue(queueID); newer || p.committed == None {
				p.committed = max(committed, 0)
				imported++
			}
		}
	}
	t.opts.Log.WithField("queues", imported).Info("imported the consumer offsets of " + lmqFileName)
	for key := range f.Light {
		light, _, _ := splitKey(key)
		t.opts.Log.WithField("offsets", len(f.Light)).WithField("example", light).
			Warn("light queues (enableLmq) are not served: their messages can be read in their parent topics only")
		break
	}
	t.lmqVersion = version
	t.saveCorrection()
	return nil
}
