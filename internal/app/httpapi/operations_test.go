package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func TestOperations_AreWhatPendsAndWhatIsParked(t *testing.T) {
	t.Parallel()
	a := Operations(Options{Log: testlog.Quiet()}, nil)
	status, help := call(a, "GET", OperationsPrefix, "")
	if status != http.StatusOK || !strings.Contains(help, "/admin/pending/d1800000000-4096/fire") || strings.Contains(help, Prefix) {
		t.Errorf("status %d, help\n%s", status, help)
	}
	for _, path := range []string{"restart", "kill", "reset", "clock/advance", "faults"} {
		wantProblem(t, ask(a, "POST", OperationsPrefix+path, "", nil), http.StatusNotFound, "not-found", "GET /admin/ lists")
	}
	wantProblem(t, ask(a, "PUT", OperationsPrefix+"parked", "", nil), http.StatusMethodNotAllowed, "method", "want one of [GET]")
}

func TestOperations_HaveAGuardOfTheirOwn(t *testing.T) {
	t.Parallel()
	open := Operations(Options{Log: testlog.Quiet()}, nil)
	wantProblem(t, ask(open, "GET", OperationsPrefix, "", from("192.0.2.7:40000")), http.StatusForbidden, "forbidden", "--admin-token")
	guarded := Operations(Options{Log: testlog.Quiet(), Token: "let-me-in"}, nil)
	wantProblem(t, ask(guarded, "GET", OperationsPrefix, "", nil), http.StatusUnauthorized, "unauthorized", "token")
	w := ask(guarded, "GET", OperationsPrefix, "", header("Authorization", "Bearer let-me-in"))
	assert.Equal(t, w.Code, http.StatusOK, w.Body)
}
