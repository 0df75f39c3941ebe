package message

// IsOtherThan reports whether a client's message ID shows that it means another message. A request that names a record
// by its log offset needs this check, because a cut or a restored log gives that offset to a new message. It is false
// if the ID is empty, is an offset message ID of this record, or if the record has no UNIQ_KEY.
func (v *View) IsOtherThan(id string) bool {
	key, _ := PropertyGet(v.Properties, PropertyUniqKey)
	if id == "" || len(key) == 0 || string(key) == id {
		return false
	}
	if origin, _ := PropertyGet(v.Properties, PropertyOriginMessageID); string(origin) == id {
		return false
	}
	_, offset, err := ParseOffsetID(id)
	return err != nil || offset != v.CommitLogOffset
}
