package namesrv

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
	"github.com/wheelmq/wheelmq/store/region"
)

// orderNamespace holds the queues of ordered topics, `broker-a:4;broker-b:4`.
const orderNamespace = "ORDER_TOPIC_CONFIG"

// kvConfig is the KV configuration: namespace → key → value. With a path, kvConfig.json is
// rewritten at every change, before the change is answered.
type kvConfig struct {
	onOrderPut atomic.Pointer[func()]

	tree region.FS // nil: in memory only
	lost bool      // the file was damaged; only open sets it
	file string

	saving sync.Mutex   // orders the writes of the file; taken before mu
	mu     sync.RWMutex // guards table; event loops take it, so it is not held during a write
	table  map[string]map[string]string
}

func newKVConfig() *kvConfig { return &kvConfig{table: make(map[string]map[string]string)} }

func (c *kvConfig) value(namespace, key string) (string, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	value, ok := c.table[namespace][key]
	return value, ok
}

func (c *kvConfig) namespace(namespace string) map[string]string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.table[namespace])
}

func (c *kvConfig) put(ex *remoting.Exchange, req *remoting.KVConfigRequest) error {
	if req.Namespace == "" || req.Key == "" {
		return remoting.Errorf(remoting.SystemError, "namespace or key is null")
	}
	if notify := c.onOrderPut.Load(); notify != nil && req.Namespace == orderNamespace {
		defer (*notify)() // after the change
	}
	if err := c.set(req); err != nil {
		return err
	}
	return c.save()
}

func (c *kvConfig) set(req *remoting.KVConfigRequest) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.checkRoom(req); err != nil {
		return err
	}
	collect.Inner(c.table, req.Namespace)[req.Key] = req.Value
	return nil
}

// checkRoom refuses an entry beyond the limits, unless it takes no more than the one that it replaces. The caller holds mu.
func (c *kvConfig) checkRoom(req *remoting.KVConfigRequest) error {
	old, exists := c.table[req.Namespace][req.Key]
	if exists && len(req.Value) <= len(old) {
		return nil
	}
	total := len(req.Key) + len(req.Value) - len(old)
	for namespace, entries := range c.table {
		total += len(namespace)
		for key, value := range entries {
			total += len(key) + len(value)
		}
	}
	return cmp.Or(
		bounded.Name.CheckEach("the namespace or the key", req.Namespace, req.Key),
		bounded.Value.CheckEach("the value", req.Value),
		bounded.Table.Check("with this entry the KV configuration", total))
}

func (c *kvConfig) get(ex *remoting.Exchange, req *remoting.KVConfigRequest) error {
	ex.Reply.Ext.Open()
	value, ok := c.value(req.Namespace, req.Key)
	if !ok {
		return remoting.Errorf(remoting.QueryNotFound, "No config item, Namespace: %s Key: %s", req.Namespace, req.Key)
	}
	ex.Reply.Ext.String("value", value)
	return nil
}

func (c *kvConfig) delete(ex *remoting.Exchange, req *remoting.KVConfigRequest) error {
	c.mu.Lock()
	delete(c.table[req.Namespace], req.Key)
	c.mu.Unlock()
	return c.save()
}

func (c *kvConfig) list(ex *remoting.Exchange, req *remoting.GetKVListByNamespaceRequest) error {
	table := c.namespace(req.Namespace)
	if len(table) == 0 {
		return remoting.Errorf(remoting.QueryNotFound, "No config item, Namespace: %s", req.Namespace)
	}
	return encode(ex, remoting.KVTable{Table: table})
}

// kvFile is the content of kvConfig.json.
type kvFile struct {
	ConfigTable map[string]map[string]string `json:"configTable"`
}

// open reads the file. It renames a damaged file to .damaged and starts with an empty configuration.
func (c *kvConfig) open(tree region.FS, name string, log logrus.FieldLogger) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tree, c.file = tree, name
	text, err := tree.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read KV configuration: %w", err)
	}
	var file kvFile
	if err := fastjson.Unmarshal(text, &file); err != nil {
		log.WithError(err).WithField("file", name).Error("cannot read the KV configuration; renamed it to .damaged and starting empty")
		c.lost = true
		if err := errors.Join(tree.WriteFile(name+".damaged", text), tree.Remove(name)); err != nil {
			return fmt.Errorf("rename the corrupt KV configuration: %w", err)
		}
		return nil
	}
	if file.ConfigTable != nil {
		c.table = file.ConfigTable
	}
	return nil
}

// save writes the current table.
func (c *kvConfig) save() error {
	if c.tree == nil {
		return nil
	}
	c.saving.Lock()
	defer c.saving.Unlock()
	c.mu.RLock()
	text, err := fastjson.Marshal(kvFile{ConfigTable: c.table})
	c.mu.RUnlock()
	if err != nil {
		return fmt.Errorf("encode KV configuration: %w", err)
	}
	if err := c.tree.WriteFile(c.file, text); err != nil {
		return fmt.Errorf("write KV configuration: %w", err)
	}
	return nil
}
