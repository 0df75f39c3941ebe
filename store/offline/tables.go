package offline

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

const configDir = "config/"

// The broker's tables, as far as this package reads them.
type (
	topicTable struct {
		TopicConfigTable map[string]struct {
			Perm          int32 `json:"perm"`
			ReadQueueNums int32 `json:"readQueueNums"`
		} `json:"topicConfigTable"`
		Covers *int64 `json:"wheelmqLogOffset"`
	}
	groupTable struct {
		SubscriptionGroupTable map[string]struct{} `json:"subscriptionGroupTable"`
	}
	// consumerTable is consumerOffset.json: topic@group, queue number, offset.
	consumerTable struct {
		OffsetTable map[string]map[string]int64 `json:"offsetTable"`
	}
	// delayTable is delayOffset.json: level, offset.
	delayTable struct {
		OffsetTable map[string]int64 `json:"offsetTable"`
	}
)

// read loads a table, falling back to its .bak like a server. Without either the table is empty. The error describes
// the main file.
func (d *Dir) read(name string, v any) error {
	err := d.readFile(configDir+name, v)
	if err == nil {
		return nil
	}
	bak := d.readFile(configDir+name+".bak", v)
	switch {
	case errors.Is(err, fs.ErrNotExist) && (bak == nil || errors.Is(bak, fs.ErrNotExist)):
		return nil
	case bak == nil:
		return fmt.Errorf("%w; its .bak is used", err)
	}
	return err
}

// readOffsets loads the consumer offsets. A RocketMQ with enableLmq=true keeps them under another name.
func (d *Dir) readOffsets(t *consumerTable) error {
	if err := d.read("consumerOffset.json", t); err != nil || t.OffsetTable != nil {
		return err
	}
	return d.read("lmqConsumerOffset.json", t)
}

func (d *Dir) readFile(name string, v any) error {
	b, err := d.fs.ReadFile(name)
	if err != nil {
		return err
	}
	if err := fastjson.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// committed returns a group's offset in a queue, or 0.
func (t *consumerTable) committed(topic, group string, queueID int32) int64 {
	return t.OffsetTable[topic+"@"+group][itoa(int64(queueID))]
}

// splitKey splits topic@group at the first @, which topic names cannot contain.
func splitKey(key string) (topic, group string) {
	topic, group, _ = strings.Cut(key, "@")
	return topic, group
}

func itoa(n int64) string { return strconv.FormatInt(n, 10) }
