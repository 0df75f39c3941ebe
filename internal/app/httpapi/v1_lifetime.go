package httpapi

import (
	"fmt"

	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
)

// lifetime is the value of ttl.Property. Unlike a duration it needs a unit: other systems count it in seconds, and a
// message that expires a thousand times too early is lost.
type lifetime string

// UnmarshalJSON implements json.Unmarshaler.
func (l *lifetime) UnmarshalJSON(b []byte) (err error) {
	if string(b) != "null" {
		*l, err = parseLifetime(operations.TextOf(b))
	}
	return err
}

func parseLifetime(text string) (lifetime, error) {
	ms, err := ttl.Parse(text)
	if err != nil {
		return "", fmt.Errorf("ttl: %.40q: %w", text, err)
	}
	return lifetime(fmt.Sprint(ms, "ms")), nil
}
