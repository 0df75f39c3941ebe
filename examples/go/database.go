package orders

import "sync"

// Status is the state of an order.
type Status string

// An order is placed, and then either closed, canceled, or paid and billed.
const (
	Unknown  Status = ""
	Placed   Status = "placed"
	Closed   Status = "closed"
	Canceled Status = "canceled"
	Paid     Status = "paid"
	Billed   Status = "billed"
)

// Database stores the orders.
type Database interface {
	Status(id string) Status
	// Update changes an order's status if it is from. After an error, the change may or may not have been made.
	Update(id string, from, to Status) (changed bool, err error)
}

// MemoryDatabase stands in for a real database. Its zero value is empty.
type MemoryDatabase struct {
	mu     sync.Mutex
	orders map[string]Status
}

// Status implements Database.
func (db *MemoryDatabase) Status(id string) Status {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.orders[id]
}

// Update implements Database.
func (db *MemoryDatabase) Update(id string, from, to Status) (bool, error) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.orders[id] != from {
		return false, nil
	}
	if db.orders == nil {
		db.orders = make(map[string]Status)
	}
	db.orders[id] = to
	return true, nil
}
