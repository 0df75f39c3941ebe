package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/store/backup"
)

// stallLimit ends the backup of a client that stops reading, because a snapshot keeps deleted files on the disk.
const stallLimit = 2 * time.Minute

// stream is a response that writes itself.
type stream func(http.ResponseWriter)

func (a *API) backupRoute(take func() (*backup.Snapshot, error)) route {
	serve := func(r *request) (any, error) {
		var body struct {
			Known []string `json:"known"`
		}
		if err := r.decode(&body); err != nil {
			return nil, err
		}
		r.nameOtherGroups()
		snapshot, err := take()
		if err != nil {
			return nil, err
		}
		return stream(func(w http.ResponseWriter) {
			defer snapshot.Close()
			w.Header().Set("Content-Type", "application/octet-stream")
			w.Header().Set("Connection", "close")
			out := deadlineWriter{r.Context(), w, a.wireClock}
			defer context.AfterFunc(r.Context(), func() { _ = out.allow(0) })()
			if err := snapshot.Send(out, body.Known); err != nil {
				a.log.WithError(err).Warn("a backup failed")
			}
		}), nil
	}
	return route{
		method: http.MethodPost, path: Prefix + "backup", body: `{"known":[]}`, serve: serve, covers: thisServer,
		about: "the whole store, as a stream for wheelmq backup",
	}
}

// deadlineWriter gives each write stallLimit, until ctx ends.
type deadlineWriter struct {
	ctx       context.Context
	w         http.ResponseWriter
	wireClock clock.Clock
}

func (d deadlineWriter) allow(limit time.Duration) error {
	return http.NewResponseController(d.w).SetWriteDeadline(time.UnixMilli(d.wireClock.NowMillis()).Add(limit))
}

func (d deadlineWriter) Write(b []byte) (int, error) {
	if err := errors.Join(d.allow(stallLimit), d.ctx.Err()); err != nil {
		return 0, err
	}
	return d.w.Write(b)
}
