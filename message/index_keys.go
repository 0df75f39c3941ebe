package message

// IndexKeys holds the keys that a message is indexed by. They alias its properties; nil means absent.
type IndexKeys struct {
	UniqKey []byte
	Keys    []byte // separated by blanks, see NextKey
	Tags    []byte
}

// PropertyIndexKeys finds the keys of a message in one pass over its properties.
func PropertyIndexKeys(props []byte) (k IndexKeys) {
	for from, to := 0, 0; from < len(props); from = to + 1 {
		to = PropertyEnd(props, from)
		switch props[from] {
		case PropertyUniqKey[0]:
			PropertyValueInto(&k.UniqKey, props[from:to], PropertyUniqKey)
		case PropertyKeys[0]:
			PropertyValueInto(&k.Keys, props[from:to], PropertyKeys)
		case PropertyTags[0]:
			PropertyValueInto(&k.Tags, props[from:to], PropertyTags)
		}
	}
	return k
}

// NextKey cuts the first key off a list separated by blanks; an empty key means that there
// is none left.
func NextKey(keys []byte) (key, rest []byte) {
	for len(keys) > 0 && keys[0] == ' ' {
		keys = keys[1:]
	}
	for i, c := range keys {
		if c == ' ' {
			return keys[:i], keys[i:]
		}
	}
	return keys, nil
}
