package scrape

import (
	"compress/gzip"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/sirupsen/logrus"
)

const (
	// maxScrapes bounds the snapshots in memory. Further scrapes wait for their turn.
	maxScrapes = 2
	// stallLimit is how long a scraper may keep its turn without reading.
	stallLimit = 5 * time.Second
)

// A Source takes a snapshot of a server's metrics.
type Source func() (Snapshot, error)

// Gather implements prometheus.Gatherer.
func (take Source) Gather() ([]*dto.MetricFamily, error) {
	snapshot, err := take()
	if err != nil {
		return nil, err
	}
	return snapshot.Gather()
}

type handler struct {
	take     Source
	protobuf http.Handler
	turns    chan struct{}
	log      logrus.FieldLogger
}

// Handler serves the metrics of a gatherer, cheaply if that is a Source.
func Handler(from prometheus.Gatherer, log logrus.FieldLogger) http.Handler {
	general := promhttp.HandlerFor(from, promhttp.HandlerOpts{ErrorLog: log})
	if take, isSource := from.(Source); isSource {
		return &handler{take: take, protobuf: general, turns: make(chan struct{}, maxScrapes), log: log}
	}
	return general
}

// ServeHTTP implements http.Handler.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case h.turns <- struct{}{}:
		defer func() { <-h.turns }()
	case <-r.Context().Done():
		http.Error(w, "the server stops", http.StatusServiceUnavailable)
		return
	}
	w = impatient{w}
	if acceptsOnlyProtobuf(r) {
		h.protobuf.ServeHTTP(w, r)
		return
	}
	snapshot, err := h.take()
	if err != nil {
		h.log.WithError(err).Error("cannot gather the metrics")
		http.Error(w, "cannot gather the metrics: "+err.Error(), http.StatusInternalServerError)
		return
	}
	if err := answer(w, r, snapshot); err != nil {
		h.log.WithError(err).WithField("remote", r.RemoteAddr).Warn("a scraper did not read all metrics")
	}
}

// acceptsOnlyProtobuf is false for Prometheus, which may prefer that format but always takes text too.
func acceptsOnlyProtobuf(r *http.Request) bool {
	accept := r.Header.Get("Accept")
	return strings.Contains(accept, expfmt.ProtoType) && !strings.Contains(accept, "text/plain") && !strings.Contains(accept, "*/*")
}

func acceptsGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(strings.ReplaceAll(r.Header.Get("Accept-Encoding"), " ", ""), ",") {
		if name, quality, weighted := strings.Cut(coding, ";q="); name == "gzip" {
			return !weighted || strings.Trim(quality, "0.") != ""
		}
	}
	return false
}

func answer(w http.ResponseWriter, r *http.Request, snapshot Snapshot) error {
	w.Header().Set("Content-Type", string(expfmt.NewFormat(expfmt.TypeTextPlain).WithEscapingScheme(model.UnderscoreEscaping)))
	if !acceptsGzip(r) {
		return snapshot.WriteText(w)
	}
	w.Header().Set("Content-Encoding", "gzip")
	packed, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
	if err != nil {
		return err
	}
	return errors.Join(snapshot.WriteText(packed), packed.Close())
}

// impatient is a response whose writes fail after stallLimit.
type impatient struct{ http.ResponseWriter }

// Write implements io.Writer.
func (w impatient) Write(b []byte) (int, error) {
	err := http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(stallLimit))
	if err != nil && !errors.Is(err, http.ErrNotSupported) {
		return 0, err
	}
	return w.ResponseWriter.Write(b)
}
