package broker

import (
	"errors"
	"io/fs"

	"github.com/wheelmq/wheelmq/broker/internal/state/inventory"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// inventoryTree returns where the inventory lives. A store in memory loses no file, and keeps no list.
func (b *Broker) inventoryTree(disk region.FS) region.FS {
	if b.opts.Memory != nil {
		return region.NewMemory()
	}
	return disk
}

// listedDir is a config directory that tells the inventory of new and of unreadable tables.
type listedDir struct {
	persist.Dir
	files *inventory.Inventory
}

// Save implements persist.Dir.
func (d listedDir) Save(name string, v any) error {
	err := d.Dir.Save(name, v)
	if err == nil {
		d.files.Add("config/" + name)
	}
	return err
}

// Load implements persist.Dir.
func (d listedDir) Load(name string, v any) error {
	err := d.Dir.Load(name, v)
	if !errors.Is(err, fs.ErrNotExist) {
		d.files.SetLost("config/"+name, err != nil)
	}
	return err
}

// mendLosses rebuilds what lost files held, before retention begins. Each step is durable before the next one removes
// the signs of the loss.
func (b *Broker) mendLosses() {
	for _, name := range b.store.LostFiles() {
		b.files.SetLost(name, true)
	}
	rulesLost := b.files.Lost(store.RetentionFile)
	var doubt []string
	if b.files.Lost(inventory.Settings) || b.fallbacks.has(overridesFile) {
		doubt = append(doubt, inventory.Settings)
	}
	if rulesLost && !b.topicsIntact() { // either would restore the other's reserve.time
		doubt = append(doubt, store.RetentionFile, inventory.Topics)
	}
	b.files.Begin(b.inventoryTree(b.store.FS()), doubt)
	b.restoreTables()
	b.adoptTopics()
	if rulesLost {
		b.reserve.RebuildRules()
	}
	if !b.topicsIntact() {
		b.reserve.DistrustTopics()
	}
	b.files.Renew()
	b.closers = append(b.closers, b.files.Close)
}

// confirmSetting ends a doubt about retention when an operator or the master has set the log's time.
func (b *Broker) confirmSetting(key string) {
	if key == "fileReservedTime" {
		b.files.EndDoubt()
	}
}
