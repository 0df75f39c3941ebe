package inflight

import (
	"fmt"

	"github.com/wheelmq/wheelmq/internal/text/plural"
)

// Work is a consumer group's unfinished work in a queue.
type Work struct {
	Place
	ClientID  string // the client that pulled last, or ""
	Done, End int64  // ends of the finished offsets and of the queue
	Given     int64  // end of the delivered offsets
	Popped    int64  // unacknowledged popped messages; if positive, the offsets are unused

	broadcast bool
	conn      uint64
}

// String describes the work for an error message.
func (w Work) String() string {
	if w.Popped > 0 {
		return fmt.Sprintf("group %s, topic %s, queue %d: client %s has popped and not acknowledged %s",
			w.Group, w.Topic, w.QueueID, w.ClientID, plural.Count(w.Popped, "message"))
	}
	what := fmt.Sprintf("group %s, topic %s, queue %d: done up to %d of %d", w.Group, w.Topic, w.QueueID, w.Done, w.End)
	switch {
	case w.ClientID == "":
		return what + ", no client pulls"
	case w.Given > w.Done:
		return fmt.Sprintf("%s, client %s has messages", what, w.ClientID)
	}
	return fmt.Sprintf("%s, client %s has not been given more", what, w.ClientID)
}
