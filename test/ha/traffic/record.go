package traffic

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/test/ha/history"
)

// record collects what the clients see.
type record struct {
	mu        sync.Mutex
	history   history.History
	sealed    bool
	sends     map[string]history.Send
	served    []history.Send             // acknowledged to a producer that follows the route
	delivered map[string]map[string]bool // by consumer and ID
	errors    map[string]string          // the last one of each client
}

func newRecord() *record {
	return &record{
		sends: make(map[string]history.Send), delivered: make(map[string]map[string]bool), errors: make(map[string]string),
	}
}

func (r *record) addConsumer(name string, ordered bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history.Consumers = append(r.history.Consumers, history.Consumer{Name: name, Ordered: ordered})
	r.delivered[name] = make(map[string]bool)
}

func (r *record) recordSend(s history.Send, routed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history.Sends, r.sends[s.ID] = append(r.history.Sends, s), s
	if routed && s.Acknowledged() {
		r.served = append(r.served, s)
	}
}

func (r *record) findSend(id string) (history.Send, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, ok := r.sends[id]
	return s, ok
}

func (r *record) recordDelivery(consumer string, d history.Delivery) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sealed {
		return
	}
	i := slices.IndexFunc(r.history.Consumers, func(c history.Consumer) bool { return c.Name == consumer })
	c := &r.history.Consumers[i]
	c.Deliveries, r.delivered[consumer][d.ID] = append(c.Deliveries, d), true
}

// seal ignores further deliveries: the official client runs until the test ends.
func (r *record) seal() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sealed = true
}

// Served returns the sends that began after a time and were acknowledged by the master in the route.
func (r *record) Served(since time.Time) []history.Send {
	r.mu.Lock()
	defer r.mu.Unlock()
	return lists.Where(r.served, func(s history.Send) bool { return s.Began.After(since) })
}

// FirstAcknowledged returns the time of the first SEND_OK, from any broker, for a send that began after a time.
func (r *record) FirstAcknowledged(since time.Time) (at time.Time, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.history.Sends {
		if s.Acknowledged() && s.Began.After(since) {
			return s.Ended, true
		}
	}
	return at, false
}

// update changes the history.
func (r *record) update(change func(h *history.History)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.history)
}

// owed lists the missing deliveries of messages that are due by a time.
func (r *record) owed(by time.Time) (missing []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for consumer, got := range r.delivered {
		for _, s := range r.history.Sends {
			if s.Owed() && !got[s.ID] && !s.Due.After(by) {
				missing = append(missing, s.ID+" to "+consumer)
			}
		}
	}
	for _, s := range r.history.Shared.Missing() {
		if !s.Due.After(by) {
			missing = append(missing, s.ID+" in "+sharedTopic)
		}
	}
	return append(missing, r.history.Lanes.Missing()...)
}

func (r *record) note(client string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.errors[client] = fmt.Sprintf("%s %q", time.Now().Format(history.TimeFormat), err)
}

func (r *record) lastErrors() (text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, client := range slices.Sorted(maps.Keys(r.errors)) {
		text += fmt.Sprintf("\n%s: %s", client, r.errors[client])
	}
	return text
}

// save writes history.json, once the clients have stopped.
func (r *record) save(dir string) error {
	b, err := json.Marshal(r.history)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "history.json"), b, 0o600)
}
