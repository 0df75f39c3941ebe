package processor

import (
	"strconv"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// Replica serves the requests of slaves and replication tools: GET_ALL_CONSUMER_OFFSET (43), GET_ALL_DELAY_OFFSET
// (45) and RESET_MASTER_FLUSH_OFFSET (908).
type Replica struct {
	// ConsumerOffsets and DelayOffsets return the contents of consumerOffset.json and
	// delayOffset.json as they are now.
	ConsumerOffsets, DelayOffsets func() ([]byte, error)
	Store                         *store.Store
}

// Routes returns the request codes and their handlers.
func (r *Replica) Routes() []remoting.Route {
	const test = "broker/processor/replica_test.go"
	return []remoting.Route{
		{Code: remoting.GetAllConsumerOffset, Does: remoting.Reads, Class: remoting.Admin, Handler: table(r.ConsumerOffsets),
			Since: "3.0", Test: test},
		{Code: remoting.GetAllDelayOffset, Does: remoting.ReadsProgress, Class: remoting.Admin,
			Handler: table(r.DelayOffsets), Since: "3.0", Test: test},
		{Code: remoting.ResetMasterFlushOffset, Does: remoting.ChangesOwn, Class: remoting.Admin,
			Handler: r.resetFlushOffset, Since: "5.0", Test: test},
	}
}

func table(marshal func() ([]byte, error)) remoting.Handler {
	return func(ex *remoting.Exchange) (err error) {
		ex.Reply.Body, err = marshal()
		return err
	}
}

// resetFlushOffset has nothing to reset: no slave keeps its master's flush offset.
func (r *Replica) resetFlushOffset(ex *remoting.Exchange) error {
	const field = "masterFlushOffset"
	v, ok := ex.Req.Ext.Get(field)
	if !ok {
		return remoting.Errorf(remoting.SystemError, "the custom field <%s> is null", field)
	}
	if _, err := strconv.ParseInt(string(v), 10, 64); err != nil {
		return remoting.Errorf(remoting.SystemError, "%s %q is not a number", field, v)
	}
	return nil
}
