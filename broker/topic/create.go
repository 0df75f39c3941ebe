package topic

import (
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// This file has the changes that clients cause by using a topic. Event loops call the methods that return a persist.Write,
// and hold their responses with it.

// changeAsync stores what edit makes of a topic, unless that is nil, and returns the topic. edit gets nil for a missing
// topic. A topic that is being deleted stays missing.
func (t *Table) changeAsync(name string, edit func(old *Config) *Config) (*Config, *persist.Write) {
	t.mu.Lock()
	old := t.GetString(name)
	config := edit(old)
	if config == nil || (old == nil && t.withheld[name] > 0) {
		t.mu.Unlock()
		return old, t.Unsaved(name)
	}
	row := name
	if old != nil {
		row = "" // sends need the topic in the file, but not its flags
	}
	write := t.background.Change(row, func() bool {
		t.store(config)
		t.advance()
		return t.opts.Journal.Append(t.topics.Len(), change.Made{Kind: change.Topic, Name: name, Row: config}) && t.opts.Config != nil
	})
	t.mu.Unlock()
	t.notify([]*Config{config}, nil)
	return config, write
}

// createAsync returns a topic. If it is missing, build returns the new topic or nil.
func (t *Table) createAsync(name string, build func() *Config) (*Config, *persist.Write) {
	if config := t.GetString(name); config != nil {
		return config, t.Unsaved(name)
	}
	return t.changeAsync(name, func(old *Config) *Config {
		if old != nil {
			return nil
		}
		return build()
	})
}

// Unsaved returns the write of topics.json that a new topic still waits for, or nil.
func (t *Table) Unsaved(name string) *persist.Write { return t.background.Unsaved(name) }

var errNotSaved = remoting.Errorf(remoting.SystemError, "the broker cannot save the new topic's configuration to disk; see the broker's log")

// RequireSaved lets a send succeed only once topics.json has its topic, because a restart would hide the message otherwise.
// After an error, the caller must store nothing.
func (t *Table) RequireSaved(name string, send remoting.Holder) error {
	return t.background.Require(name, send, errNotSaved)
}

// Withhold keeps event loops from creating a topic until release is called. A deletion needs this until its last step, which
// would otherwise remove the route and the messages of the topic's successor.
func (t *Table) Withhold(name string) (release func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.withheld[name]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.withheld[name]--
		if t.withheld[name] == 0 {
			delete(t.withheld, name)
		}
	}
}

// Flush waits for the background writes of topics.json.
func (t *Table) Flush() error { return t.background.Wait() }

func (t *Table) writeInBackground() error {
	err := t.write()
	if err != nil {
		t.opts.Log.WithError(err).Error("cannot save topics.json")
	}
	return err
}

// CreateOnSend returns the topic of a send and creates it if defaultTopic has the inherit permission. The new topic
// gets queueNums queues, at most as many as defaultTopic. queueNums ≤ 0 means that the client sent no number.
func (t *Table) CreateOnSend(name, defaultTopic string, queueNums int32, sysFlag int32) (*Config, error) {
	config, write := t.CreateOnSendAsync(name, defaultTopic, queueNums, sysFlag)
	if err := write.Wait(); err != nil {
		return nil, err
	}
	return config, nil
}

// CreateOnSendAsync is CreateOnSend without the wait for the disk.
func (t *Table) CreateOnSendAsync(name, defaultTopic string, queueNums int32, sysFlag int32) (*Config, *persist.Write) {
	return t.createAsync(name, func() *Config {
		parent := t.GetString(defaultTopic)
		if parent == nil && defaultTopic == message.TopicAutoCreateKey {
			parent = t.GetString(message.TopicAutoCreate)
		}
		if parent == nil || parent.Perm&PermInherit == 0 {
			return nil
		}
		n := parent.WriteQueueNums
		if queueNums > 0 {
			n = min(n, queueNums)
		} else {
			t.opts.Differences.Use(difference.DefaultQueueNums)
		}
		config := newConfig(name, n, n, parent.Perm&^PermInherit)
		config.TopicSysFlag = sysFlag
		return config
	})
}

// CreateRetry returns a topic named after a group, creating it when needed.
func (t *Table) CreateRetry(name string, queueNums, perm int32) *Config {
	config, write := t.CreateRetryAsync(name, queueNums, perm)
	if config != nil {
		_ = write.Wait() // writeInBackground logs a failure
		return config
	}
	// Wait only for the table's part of the deletion. Its later steps may need a lock that the caller holds.
	_, err := t.change(func() *Config {
		config = t.GetString(name)
		if config != nil {
			return nil
		}
		config = newConfig(name, queueNums, queueNums, perm)
		return config
	})
	if err != nil {
		t.opts.Log.WithError(err).WithField("topic", name).Error("cannot save topics.json")
	}
	return config
}

// CreateRetryAsync is CreateRetry without the wait for the disk. It returns nil while the topic is being deleted.
func (t *Table) CreateRetryAsync(name string, queueNums, perm int32) (*Config, *persist.Write) {
	return t.createAsync(name, func() *Config { return newConfig(name, queueNums, queueNums, perm) })
}

// AddRetry is CreateRetry without the wait for the disk. save, unless it is nil, waits for the file.
//
// Deprecated: use CreateRetryAsync.
func (t *Table) AddRetry(name string, queueNums, perm int32) (save func()) {
	if _, write := t.CreateRetryAsync(name, queueNums, perm); write != nil {
		return func() { _ = write.Wait() } // writeInBackground logs a failure
	}
	return nil
}

// MarkUnitSub flags the retry topic of a group in unit mode. The topic may exist before the group's first heartbeat.
func (t *Table) MarkUnitSub(name string) {
	_ = t.MarkUnitSubAsync(name).Wait() // writeInBackground logs a failure
}

// MarkUnitSubAsync is MarkUnitSub without the wait for the disk.
func (t *Table) MarkUnitSubAsync(name string) *persist.Write {
	return t.mark(name, func(c *Config) { c.TopicSysFlag |= remoting.TopicFlagUnitSub })
}

// MarkOrdered sets the order flag of the topics in a name server's ORDER_TOPIC_CONFIG. It does not wait for the disk,
// because every registration sets the flags again.
func (t *Table) MarkOrdered(orderTopics map[string]string) {
	for name := range orderTopics {
		t.mark(name, func(c *Config) { c.Order = true })
	}
}

// mark applies f to a copy of an existing topic and stores the copy if it differs.
func (t *Table) mark(name string, f func(*Config)) *persist.Write {
	_, write := t.changeAsync(name, func(old *Config) *Config {
		if old == nil {
			return nil
		}
		config := *old
		f(&config)
		if equal(old, &config) {
			return nil
		}
		return &config
	})
	return write
}
