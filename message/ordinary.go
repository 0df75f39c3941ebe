package message

// Ordinary reports whether properties ask for no delay, no timer and no transaction, and hold none of the broker's own
// names. If so, it returns their tagsCode. This one pass replaces a search by every hook and check.
//
// It judges a name by its start, so false means only that the properties need a closer look.
func Ordinary(props []byte) (tagsCode int64, ok bool) {
	var tags []byte
	for at := 0; len(props)-at > len(PropertyTags); {
		end := entryEnd(props, at)
		switch string(props[at : at+4]) {
		case PropertyTags:
			valueInto(&tags, props[at:end], PropertyTags)
		case "DELA", "TIME", "TRAN", "WMQ_", "__WM", "__ST":
			return 0, false
		}
		at = end + 1
	}
	return TagsHash(tags), true
}
