package remoting

// A QUERY_MESSAGE with the index type IndexOrphaned asks whether the pending message with an offset message ID will be
// parked, because its topic was deleted. The answer has no records, but the reason in FieldOrphaned.
const (
	IndexOrphaned = "WMQ_ORPHANED"
	FieldOrphaned = "wheelmqOrphaned"
)

// A QUERY_MESSAGE with the index type IndexWaits asks whether the delayed message with an offset message ID is still
// pending. The answer is in FieldWaits. A broker that cannot tell answers QUERY_NOT_FOUND. IndexEnding asks for the record
// that has cancelled or replaced the message.
const (
	IndexWaits  = "WMQ_WAITS"
	IndexEnding = "WMQ_ENDING"
	FieldWaits  = "wheelmqWaits"
)
