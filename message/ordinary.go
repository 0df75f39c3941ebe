package message

// Ordinary reports whether properties ask for no delay, no timer and no transaction, and hold none of the broker's own
// names. If so, it returns their tagsCode. This one pass replaces a search by every hook and check.
//
// It judges a name by its start, so false means only that the properties need a closer look.
func Ordinary(props []byte) (tagsCode int64, ok bool) {
	var tags []byte
	for from, to := 0, 0; len(props)-from > len(PropertyTags); from = to + 1 {
		to = PropertyEnd(props, from)
		switch string(props[from : from+4]) {
		case PropertyTags:
			PropertyValueInto(&tags, props[from:to], PropertyTags)
		case "DELA", "TIME", "TRAN", "WMQ_", "__WM", "__ST":
			return 0, false
		}
	}
	return TagsHash(tags), true
}
