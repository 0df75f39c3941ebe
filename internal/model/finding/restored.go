package finding

const (
	// ByRestoredCopy is the source of a generation that a broker has found in its backup. Brokers store it, so it must not change.
	ByRestoredCopy = "the store that writes its backup now"
	// RestoredCopyRemedy is the advice for such a broker.
	RestoredCopyRemedy = "see \"A restored copy has replaced the server\" in docs/runbooks/backup-behind.md"
)
