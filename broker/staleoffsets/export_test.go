package staleoffsets

const (
	ReconnectMs = reconnectMs
	RejoinMs    = rejoinMs
)
