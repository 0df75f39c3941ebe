package remoting

// Fields of the answer to a send of which the broker has dropped messages as duplicates. RocketMQ lacks them.
const (
	// FieldDuplicates is the number of dropped messages.
	FieldDuplicates = "duplicates"
	// FieldQueueOffsets lists, for a batch, the queue offset of each message, or of the one that it repeats.
	FieldQueueOffsets = "queueOffsets"
	// FieldFirstIDs lists, for a batch, the UNIQ_KEY of the message that each one repeats. It is empty for a new one.
	FieldFirstIDs = "firstIds"
)
