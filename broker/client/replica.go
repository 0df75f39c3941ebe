package client

import (
	"encoding/json"
	"fmt"
)

// SubscriptionChanges returns a number that grows with every change of the saved subscriptions.
func (r *Registry) SubscriptionChanges() int64 {
	return r.saved.saver.Changes()
}

// ExportSubscriptions returns the saved subscriptions for a replica.
func (r *Registry) ExportSubscriptions() ([]byte, error) {
	r.saved.mu.RLock()
	file := r.saved.file()
	r.saved.mu.RUnlock()
	return json.Marshal(file)
}

// ImportSubscriptions adds a master's subscriptions, which serve pulls until their groups send heartbeats here.
func (r *Registry) ImportSubscriptions(body []byte) error {
	var file rememberedFile
	if err := json.Unmarshal(body, &file); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	file.each(r.saved.set)
	return nil
}
