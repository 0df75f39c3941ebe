package message

// shortestID is the length of the shortest message IDs that clients make.
const shortestID = 32

// IsOtherThan reports whether a client's message ID shows that it means another message. A request that names a record
// by its log offset needs this check, because a cut or a restored log gives that offset to a new message. RocketMQ
// ignores the ID, so scripts send placeholders: only one that is as long as an ID, or as the record's UNIQ_KEY, counts.
func (v *View) IsOtherThan(id string) bool {
	key, _ := PropertyGet(v.Properties, PropertyUniqKey)
	placeholder := len(id) < shortestID && len(id) != len(key)
	if len(key) == 0 || placeholder || string(key) == id {
		return false
	}
	if origin, _ := PropertyGet(v.Properties, PropertyOriginMessageID); string(origin) == id {
		return false
	}
	_, offset, err := ParseOffsetID(id)
	return err != nil || offset != v.CommitLogOffset
}
