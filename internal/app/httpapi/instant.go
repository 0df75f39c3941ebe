package httpapi

import (
	"encoding/json"
	"net/http"
	"regexp"
	"time"

	"github.com/wheelmq/wheelmq/internal/text/instant"
)

// assumedZoneHeader is set in the response to a request with a time that names no zone.
const assumedZoneHeader = "Wheelmq-Assumed-Zone"

// timeMember is a text or a number in JSON that holds a time.
type timeMember string

// UnmarshalJSON implements json.Unmarshaler.
func (m *timeMember) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		return json.Unmarshal(b, (*string)(m))
	}
	*m = timeMember(b)
	return nil
}

// readInstant returns the milliseconds of a time. A relative one counts from the server's clock, which may be virtual.
func (r *request) readInstant(name, text string) (int64, error) {
	now := time.UnixMilli(r.api.wireClock.NowMillis())
	if instant.NeedsClock(text, now) {
		state, err := r.operator.Clock()
		if err != nil {
			return 0, err
		}
		now = time.UnixMilli(state.NowMs)
	}
	parse := instant.ParseOpen
	if r.Method == http.MethodGet && (name == "from" || name == "to") {
		parse = instant.ParseLoose
	}
	read, err := parse(text, now.UTC())
	if err != nil {
		return 0, invalid("%s: %.100q is not a time: %v", name, text, err)
	}
	if read.ZoneAssumed {
		r.responseHeader.Set(assumedZoneHeader, read.At.Location().String())
	}
	return read.At.UnixMilli(), nil
}

// lostPlus matches the plus of "+2h" or "09:00:00+08:00" after a query has turned it into a space.
var lostPlus = regexp.MustCompile(`^(now)? ([\d.]+[a-zA-Z][\w.]*)$|(:\d\d(?:\.\d+)?|GMT|UTC) (\d\d?(?::?\d\d)?)$`)

func (r *request) timeParameter(name string) string {
	return lostPlus.ReplaceAllString(r.query.Get(name), "$1$3+$2$4")
}

// instant reads a time parameter in milliseconds; 0 if absent.
func (r *request) instant(name string) (int64, error) {
	if !r.has(name) {
		return 0, nil
	}
	return r.readInstant(name, r.timeParameter(name))
}
