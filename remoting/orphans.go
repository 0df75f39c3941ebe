package remoting

// A QUERY_MESSAGE with the index type IndexOrphaned asks whether the pending message with an offset message ID will be
// parked, because its topic was deleted. The answer has no records, but the reason in FieldOrphaned.
const (
	IndexOrphaned = "WMQ_ORPHANED"
	FieldOrphaned = "wheelmqOrphaned"
)
