package httpapi

import (
	"fmt"
	"net/http"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/control"
)

// scrubControl is optional, so that Control keeps the methods that it was released with.
type scrubControl interface {
	Scrub() (broker.ScrubStatus, error)
	StartScrub() (broker.ScrubStatus, error)
}

func (a *API) scrubRoutes() []route {
	return []route{
		{
			method: http.MethodGet, path: Prefix + "scrub", about: "damaged records, and the progress of the search for them",
			serve: a.onScrub(scrubControl.Scrub),
		},
		{
			method: http.MethodPost, path: Prefix + "scrub", about: "check the whole store now", status: http.StatusAccepted,
			serve: a.onScrub(scrubControl.StartScrub),
		},
	}
}

func (a *API) onScrub(do func(scrubControl) (broker.ScrubStatus, error)) func(*request) (any, error) {
	return func(*request) (any, error) {
		scrubber, ok := a.control.(scrubControl)
		if !ok {
			return nil, fmt.Errorf("a scrub: %w", control.ErrNotFound)
		}
		return result(do(scrubber))
	}
}
