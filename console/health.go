package console

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/health"
)

// Reporter reports the health of an instance.
type Reporter interface {
	// Report is the state of every part.
	Report() health.Report
	// Ready is the state of what clients need.
	Ready() health.Report
	// Live has the parts that only a restart brings back.
	Live() health.Report
}

// probes registers the health routes. They answer 503 if a part is down.
func (c *Console) probes(mux *http.ServeMux) {
	mux.HandleFunc("GET /ready", c.ready)
	for path, report := range map[string]func() health.Report{"GET /health": c.opts.Health.Report, "GET /live": c.opts.Health.Live} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			r := report()
			c.writeState(w, r.State, r)
		})
	}
	mux.HandleFunc("GET /actuator/health", func(w http.ResponseWriter, _ *http.Request) {
		r := c.opts.Health.Report()
		c.writeState(w, r.State, actuator(r))
	})
}

// ready answers /ready. With inSync=true a slave is ready only once it has caught up, so that a rolling update waits.
func (c *Console) ready(w http.ResponseWriter, request *http.Request) {
	inSync, err := strconv.ParseBool(cmp.Or(request.URL.Query().Get("inSync"), "false"))
	if err != nil {
		http.Error(w, "inSync must be true or false", http.StatusBadRequest)
		return
	}
	r := c.opts.Health.Ready()
	for _, part := range r.Parts {
		if inSync && part.CatchingUp {
			r.State = health.Down
		}
	}
	c.writeState(w, r.State, r)
}

// writeState answers with a state in JSON.
func (c *Console) writeState(w http.ResponseWriter, state health.State, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if state == health.Down {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	if err := json.NewEncoder(w).Encode(body); err != nil {
		c.opts.Log.WithError(err).Debug("a health reply was not read")
	}
}

// actuatorHealth is a report in the form of Spring Boot's /actuator/health.
type actuatorHealth struct {
	Status     string                       `json:"status"`
	Components map[string]actuatorComponent `json:"components"`
}

type actuatorComponent struct {
	Status  string           `json:"status"`
	Details *actuatorDetails `json:"details,omitempty"`
}

type actuatorDetails struct {
	State  health.State `json:"state"`
	Reason string       `json:"reason"`
}

// actuator converts a report. A degraded part counts as up and gives its reason in the details.
func actuator(r health.Report) actuatorHealth {
	h := actuatorHealth{Status: actuatorStatus(r.State), Components: make(map[string]actuatorComponent, len(r.Parts))}
	for part, result := range r.Parts {
		component := actuatorComponent{Status: actuatorStatus(result.State)}
		if result.State != health.Up {
			component.Details = &actuatorDetails{result.State, result.Reason}
		}
		h.Components[part] = component
	}
	return h
}

func actuatorStatus(s health.State) string {
	if s == health.Degraded {
		s = health.Up
	}
	return strings.ToUpper(string(s))
}
