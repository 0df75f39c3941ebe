package history

import (
	"cmp"
	"slices"
)

// Once is the traffic of a topic whose producers repeat their sends, so that the brokers must drop duplicates.
type Once struct {
	Topic   string
	Delayed bool
	// Keys lists what the producers began to send. Without an acknowledgement a key may be missing.
	Keys             []string
	Acknowledgements []Receipt
	// Stored is the content of the topic on all groups.
	Stored []Receipt
	// Dropped is the number of duplicates that the brokers have noted. MustDrop says that the run has provoked some.
	Dropped  int
	MustDrop bool
}

// A Receipt names a message, as an acknowledgement or the message itself does.
type Receipt struct {
	Key string
	// Attempt is the send that got the acknowledgement, or that was stored.
	Attempt string
	ID      string
	// OffsetID is empty if unknown. That of a delayed message changes when it comes due.
	OffsetID string
	Client   string `json:",omitempty"` // of an acknowledgement
}

// Missing returns the acknowledged keys that the topic lacks.
func (o *Once) Missing() (keys []string) {
	stored := byKey(o.Stored)
	for key := range byKey(o.Acknowledgements) {
		if stored[key] == nil {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func byKey(receipts []Receipt) map[string][]Receipt {
	grouped := make(map[string][]Receipt)
	for _, r := range receipts {
		grouped[r.Key] = append(grouped[r.Key], r)
	}
	return grouped
}

func (c *checker) checkOnce(o *Once) {
	acknowledgements, stored := byKey(o.Acknowledgements), byKey(o.Stored)
	for _, key := range o.Missing() {
		c.Violate(Lost, "%s lacks %v", o.Topic, acknowledgements[key])
	}
	for _, key := range o.Keys {
		copies := stored[key]
		delete(stored, key)
		switch {
		case len(copies) > 1:
			c.Violate(Doubled, "%s holds %v", o.Topic, copies)
		case len(copies) == 1 && acknowledgements[key] != nil:
			c.checkReceipts(o, copies[0], acknowledgements[key])
		}
	}
	for _, copies := range stored {
		c.Violate(Phantom, "%s holds %v", o.Topic, copies)
	}
	c.Count(DuplicatesDropped+o.Topic, o.Dropped)
	if o.MustDrop && o.Dropped == 0 {
		c.Violate(NothingDropped, "in %s", o.Topic)
	}
}

// checkReceipts checks that all acknowledgements of a key name its one message.
func (c *checker) checkReceipts(o *Once, stored Receipt, acknowledgements []Receipt) {
	offsetID := stored.OffsetID
	if o.Delayed {
		offsetID = ""
	}
	for _, a := range acknowledgements {
		offsetID = cmp.Or(offsetID, a.OffsetID)
		if a.ID != stored.ID || (a.OffsetID != "" && a.OffsetID != offsetID) {
			c.Violate(Misnamed, "%s holds %v, and the acknowledgements were %v", o.Topic, stored, acknowledgements)
			break
		}
	}
	c.Count("once: keys of "+acknowledgements[0].Client, 1)
	if !slices.ContainsFunc(acknowledgements, func(a Receipt) bool { return a.Attempt == stored.Attempt }) {
		c.Count(StoredUnanswered, 1)
	}
}
