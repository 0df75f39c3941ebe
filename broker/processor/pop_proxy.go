package processor

import "github.com/wheelmq/wheelmq/remoting"

func hasHandleMode(ex *remoting.Exchange, mode string) bool {
	value, _ := ex.Req.Ext.Get(remoting.FieldHandleMode)
	return string(value) == mode
}

// keepsHandle reports whether a change of the invisible time leaves the pop time as it is. The proxy asks for that, so
// that all handles of a delivery are valid.
func keepsHandle(ex *remoting.Exchange) bool {
	return hasHandleMode(ex, remoting.HandleAny) || hasHandleMode(ex, remoting.HandleKeep)
}

// reportInFlight answers the proxy whether its request found the message in flight.
func reportInFlight(ex *remoting.Exchange, reply *remoting.Reply, inFlight bool) {
	if _, asked := ex.Req.Ext.Get(remoting.FieldHandleMode); asked {
		reply.Ext.Bool(remoting.FieldInFlight, inFlight)
	}
}
