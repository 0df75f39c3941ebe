package web

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
)

var actionTitles = map[bulk.Action]string{
	bulk.Cancel: "Cancel delivery", bulk.Fire: "Deliver now", bulk.Reschedule: "Move",
	bulk.Resend: "Send back", bulk.Redrive: "Send back", bulk.Undo: "Undo",
}

// Action returns the title of an action.
func (r *request) Action(a bulk.Action) string { return r.T(actionTitles[a]) }

// changeOf reads the action and the selection of a change.
func changeOf(r *request) control.Change {
	c := control.Change{
		Action: bulk.Action(r.Get("action")), Selection: r.selection(), All: r.Get("all") != "", Group: r.Get("group"),
		Before: r.number("before"),
	}
	if counted := r.Get("counted"); counted != "" && json.Unmarshal([]byte(counted), &c.BeforeByBroker) != nil {
		r.bad = r.invalid("The link is malformed.")
	}
	if r.form.Has("chosen") && len(c.IDs) == 0 {
		r.bad = r.invalid("Choose at least one message.")
	}
	return c
}

type changePreview struct {
	control.Preview
	Change control.Change
}

// Counted returns the field that limits a job to what the preview has counted on several groups.
func (p changePreview) Counted() string {
	if p.BeforeByBroker == nil {
		return ""
	}
	text, _ := json.Marshal(p.BeforeByBroker) // plain data cannot fail
	return string(text)
}

func loadChange(r *request) (any, error) {
	c := changeOf(r)
	if r.bad != nil {
		return nil, r.bad
	}
	r.Title = r.Action(c.Action)
	counted := c
	if c.Action == bulk.Reschedule {
		counted.Action = bulk.Cancel // selects the same messages, and needs no new time yet
	}
	preview, err := r.operator.Preview(r.ctx, counted)
	return changePreview{preview, c}, err
}

func startJob(r *request) (string, error) {
	c := changeOf(r)
	c.AtMs = r.instant("at")
	c.ShiftMs = r.duration("shift")
	c.Rate = r.number("rate")
	c.ToTopic = r.Get("toTopic") != ""
	if r.bad != nil {
		return "", r.bad
	}
	if c.Action == bulk.Reschedule && (c.AtMs == 0) == (c.ShiftMs == 0) {
		return "", r.invalid("Enter either a duration or a time.")
	}
	return jobLink(r.operator.StartJob(r.ctx, c, r.Visitor.Name))
}

func stopJob(r *request) (string, error) {
	return jobLink(r.operator.StopJob(r.ctx, r.number("id"), r.Visitor.Name))
}

func undoJob(r *request) (string, error) {
	return jobLink(r.operator.UndoJob(r.ctx, r.number("id"), r.Visitor.Name))
}

func resumeJob(r *request) (string, error) {
	id, rate := r.number("id"), r.number("rate")
	if r.bad != nil {
		return "", r.bad
	}
	return jobLink(r.operator.ResumeJob(r.ctx, id, rate, r.Visitor.Name))
}

func jobLink(job control.Job, err error) (string, error) { return link("job", "id", job.ID), err }

func loadJobs(r *request) (any, error) {
	jobs, err := r.operator.Jobs()
	page := paginate(r, jobs)
	return page, cmp.Or(err, r.bad)
}

func loadJob(r *request) (any, error) {
	job, err := r.operator.Job(r.number("id"))
	r.Title = fmt.Sprintf("%s #%d", r.Action(job.Change.Action), job.ID)
	return job, cmp.Or(r.bad, err)
}
