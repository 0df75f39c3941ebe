package topic

import "strconv"

const (
	liteExpiration = "lite.topic.expiration"
	// maxLiteExpiration is 30 days, in minutes.
	maxLiteExpiration = 43200
)

// IsLite reports whether a topic is the parent of lite topics.
func IsLite(c *Config) bool { return c.Attributes[messageType] == "LITE" }

// LiteExpiration returns the minutes after its last send at which a lite topic of this parent expires. A value below 1
// means never.
func LiteExpiration(c *Config) int64 {
	minutes, err := strconv.ParseInt(c.Attributes[liteExpiration], 10, 64)
	if err != nil {
		return -1
	}
	return minutes
}
