package testapi

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

// ownControl is another program's Control, with only the released methods.
type ownControl struct{ Control }

func (ownControl) Parked(context.Context, int) ([]control.Parked, int64, error) { return nil, 7, nil }
func (ownControl) Job(id int64) (control.Job, error)                            { return control.Job{ID: id}, nil }

func (ownControl) StartJob(context.Context, control.Change, string) (control.Job, error) {
	return control.Job{ID: 8}, nil
}

func (ownControl) UndoJob(context.Context, int64, string) (control.Job, error) {
	return control.Job{ID: 9}, nil
}

func TestOperations_ServeAnotherProgramsControl(t *testing.T) {
	api := Operations(Options{Control: ownControl{}, Token: "t", Log: testlog.Quiet()})
	for route, want := range map[string]string{"GET parked": `"total":7`, "POST jobs": `"id":8`, "POST jobs/8/undo": `"id":9`, "GET scrub": "not-found"} {
		method, path, _ := strings.Cut(route, " ")
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, OperationsPrefix+path, strings.NewReader("{}"))
		r.Header.Set("Authorization", "Bearer t")
		api.ServeHTTP(w, r)
		assert.Contains(t, w.Body.String(), want, route)
	}
}
