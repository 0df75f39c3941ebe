package httpapi

import (
	"context"
	"net/http"
	"strconv"

	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

func (a *API) jobRoutes() []route {
	const jobs, cancel = Prefix + "jobs", `{"action":"cancel","topic":"orders"}`
	return []route{
		{method: http.MethodPost, path: jobs + "/preview", about: "count what a change selects", body: cancel, serve: a.preview},
		{
			method: http.MethodPost, path: jobs, about: "cancel, fire, reschedule, resend or redrive many messages",
			body: cancel, status: http.StatusAccepted, serve: a.startJob,
		},
		{method: http.MethodGet, path: jobs, about: "list recent jobs", serve: a.jobs},
		{method: http.MethodGet, path: jobs + "/{id}", about: "show a job's progress", example: jobs + "/1", serve: a.job},
		{
			method: http.MethodPost, path: jobs + "/{id}/stop", about: "stop a job",
			example: jobs + "/1/stop", serve: a.steerJob(operations.Operator.StopJob),
		},
		{
			method: http.MethodPost, path: jobs + "/{id}/resume", about: "continue a stopped or failed job",
			example: jobs + "/1/resume?rate=500", params: []string{"rate"}, status: http.StatusAccepted, serve: a.resumeJob,
		},
		{
			method: http.MethodPost, path: jobs + "/{id}/undo", about: "reverse a cancel or a reschedule",
			example: jobs + "/1/undo", status: http.StatusAccepted, serve: a.steerJob(operations.Operator.UndoJob),
		},
	}
}

// changeBody is a change whose times are as a person or a script wrote them.
type changeBody struct {
	control.Change
	From *timeMember `json:"fromMs"`
	To   *timeMember `json:"toMs"`
	At   *timeMember `json:"atMs"`
}

func (r *request) change() (control.Change, error) {
	var body changeBody
	err := r.decode(&body)
	read := func(name string, text *timeMember) (ms int64) {
		if err == nil && text != nil && *text != "0" {
			ms, err = r.readInstant(name, string(*text))
		}
		return ms
	}
	body.FromMs = read("fromMs", body.From)
	body.ToMs = read("toMs", body.To)
	body.AtMs = read("atMs", body.At)
	return body.Change, err
}

func (a *API) preview(r *request) (any, error) {
	change, err := r.change()
	if err != nil {
		return nil, err
	}
	return result(r.operator.Preview(r.Context(), change))
}

func (a *API) startJob(r *request) (any, error) {
	change, err := r.change()
	if err != nil {
		return nil, err
	}
	return result(r.operator.StartJob(r.Context(), change, httpauth.Who(r.Request)))
}

func (a *API) jobs(r *request) (any, error) {
	list, err := r.operator.Jobs()
	return result(map[string]any{"jobs": list}, err)
}

func (r *request) jobID() (int64, error) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
	if err != nil {
		return 0, invalid("%q is not the number of a job", r.PathValue("id"))
	}
	return id, nil
}

func (a *API) job(r *request) (any, error) {
	id, err := r.jobID()
	if err != nil {
		return nil, err
	}
	return result(r.operator.Job(id))
}

func (a *API) steerJob(do func(operations.Operator, context.Context, int64, string) (control.Job, error)) func(*request) (any, error) {
	return func(r *request) (any, error) {
		id, err := r.jobID()
		if err != nil {
			return nil, err
		}
		return result(do(r.operator, r.Context(), id, httpauth.Who(r.Request)))
	}
}

func (a *API) resumeJob(r *request) (any, error) {
	rate, err := r.integer("rate")
	if err != nil {
		return nil, err
	}
	return a.steerJob(func(c operations.Operator, ctx context.Context, id int64, user string) (control.Job, error) {
		return c.ResumeJob(ctx, id, rate, user)
	})(r)
}
