package config

// A Setting is the value of a key that the brokers of a group share.
type Setting struct {
	Value   string `json:"value"`
	Changed bool   `json:"changed,omitempty"` // it was set at run time
}

// Follows reports whether a change of a key at run time reaches all brokers of a group.
func Follows(key string) bool {
	k := byName[key]
	return k.Group && (k.Live || k.AtRestart)
}

// Shared returns the keys that follow, as the next start will have them.
func (l *Live) Shared() map[string]Setting {
	l.mu.Lock()
	defer l.mu.Unlock()
	shared := make(map[string]Setting)
	for _, k := range keys {
		if _, changed := l.overrides[k.Name]; Follows(k.Name) {
			shared[k.Name] = Setting{l.next.text(k), changed}
		}
	}
	return shared
}
