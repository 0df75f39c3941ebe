package operations

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// A script has a group's answer to each operation: JSON, or "!" and the kind of an error. " then " separates successive answers.
type script map[string]string

// A lab is a view of the scripted groups a, b and so on. Their clocks stand at 1000, 2000 and so on.
type lab struct {
	rig.Checks
	*View
	mu     sync.Mutex        // guards inputs and the scripts
	inputs map[string]string // the latest, by "group operation", without quotes
}

func newLab(t *testing.T, scripts ...script) *lab {
	l := &lab{Checks: rig.Check(t), inputs: make(map[string]string)}
	var groups []admin.BrokerGroup
	for i, own := range scripts {
		name := string(rune('a' + i))
		s := script{"state": fmt.Sprintf(`{"Name":%q,"Clock":{"nowMs":%d000}}`, name, i+1)}
		maps.Copy(s, own)
		addr := rig.Listen(t, func(ex *remoting.Exchange) error { return l.answer(name, s, ex) })
		groups = append(groups, admin.BrokerGroup{Name: name, Addrs: []string{addr}})
	}
	c := &Cluster{Client: newClient(t), Groups: func(context.Context) ([]admin.BrokerGroup, error) { return groups, nil }}
	l.View = rig.Made(c.View(t.Context(), ""))
	l.Caller.Name = "ann"
	return l
}

func newClient(t *testing.T) *admin.Client {
	client := admin.New(admin.Options{Timeout: await.Patience})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func (l *lab) answer(group string, s script, ex *remoting.Exchange) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var r request
	err := json.Unmarshal(ex.Req.Body, &r)
	l.inputs[group+" "+r.Operation] = strings.ReplaceAll(string(r.Input), `"`, "")
	answer, later, _ := strings.Cut(cmp.Or(s[r.Operation], "{}"), " then ")
	s[r.Operation] = cmp.Or(later, answer)
	if kind, fails := strings.CutPrefix(answer, "!"); fails {
		ex.Reply.Ext.String(errorField, kind)
		ex.Reply.Ext.String(kindField, kind)
	} else {
		ex.Reply.Body = []byte(answer + "\n")
	}
	return err
}

func (l *lab) input(of string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inputs[of]
}

// shown returns an error's text, or else a result as JSON without quotes.
func shown(result any, err error) string {
	if err != nil {
		return err.Error()
	}
	return strings.ReplaceAll(string(rig.Made(json.Marshal(result))), `"`, "")
}

// each returns one script for each answer to an operation.
func each(operation string, answers ...string) (scripts []script) {
	return lists.Map(answers, func(answer string) script { return script{operation: answer} })
}

func TestView_NamesTheGroupsThatItCannotUse(t *testing.T) {
	misrouted, slave := script{"state": `{"Name":"a"}`}, script{"state": `{"Name":"c","Refusal":"slave"}`, "resend": "!refused"}
	l := newLab(t, script{"resend": "!not-found"}, misrouted, slave)
	l.Says(l.LeftOut, "Broker:b .* leads to a.*Broker:c Reason:it has no master")
	l.Says(shown(l.GroupOf("1@b")), "b is left out")
	l.Says(shown(l.resend(l.ctx, resendInput{ID: "1@b"})), "b is left out")
	l.Is(shown(l.resend(l.ctx, resendInput{ID: "1"})), "c: refused")
	l.Says(shown(l.NamedTimer(l.ctx, "T", "k")), "but b is left out")
	onB := control.Selection{IDs: []string{"1@b"}}
	l.Says(shown(l.Preview(l.ctx, control.Change{Selection: onB})), "b is left out")
	l.Says(shown(l.DeadLetters(l.ctx, "G", onB, "", 1)), "takes no IDs")
	l.Says(shown(rig.Made(l.cluster.View(l.ctx, "a")).GroupOf("1@c")), "not of the chosen broker")
	l.Says(shown(l.GroupOf("1@x")), "the cluster has a, b, c, but b is left out")
	l.Says(shown(l.GroupOf(strings.Repeat("Af", 17))), "wheelmq timers find")
	l.Is(shown(rig.Made(l.cluster.View(l.ctx, "c")).GroupOf("1")), "c")
	l.Is(shown(l.resend(l.ctx, resendInput{ID: "1@a"})), "not-found")
	l = newLab(t, nil, misrouted)
	l.Says(shown(l.GroupOf("1")), "names no broker")
	l.cluster.Own = &Local{Name: "a"}
	rig.Made(l.Preview(l.ctx, control.Change{Selection: control.Selection{IDs: []string{"1"}}}))
	l.Is(l.LeftOut, "[]")
	l.Says(newLab(t, script{"state": `{"Name":"a","Refusal":"it waits","Inherits":true}`}).LeftOut, "Reason:it waits;")
}

func TestView_SaysThatGroupsMayBeMissingWithoutANameServer(t *testing.T) {
	l := newLab(t, script{})
	known := rig.Made(l.cluster.Groups(l.ctx))
	l.cluster.Groups = func(context.Context) ([]admin.BrokerGroup, error) { return known, rig.ErrFailed }
	l.Says(rig.Made(l.cluster.View(l.ctx, "")).LeftOut, "no name server lists them")
	l.Is(rig.Made(l.cluster.View(l.ctx, "a")).LeftOut, "[]")
}

func TestResend_StopsAtTheFirstMasterThatHasTheMessage(t *testing.T) {
	slave := script{"state": `{"Name":"a","Refusal":"slave"}`, "resend": "!refused"}
	l := newLab(t, slave, script{"resend": "!refused then !invalid", "resend-origins": "!down"}, nil)
	l.Is(shown(l.resend(l.ctx, resendInput{ID: "me@home"})), "b: refused")
	l.Is(l.input("b resend"), "{ID:me@home,Group:,User:ann}")
	l.Is(shown(l.resend(l.ctx, resendInput{ID: "1"})), "invalid")
	l.Is(l.input("c resend"), "")
}

func TestChanges_OutlastTheirCaller(t *testing.T) {
	l := newLab(t, script{"reschedule": `"2"`}, script{"named-end": "!down"})
	l.Must(rig.Err(l.purge(rig.Ended(), purgeInput{})))
	l.Must(rig.Err(l.EndNamed(rig.Ended(), TimerName{})))
	l.Is(string(rig.Made(ListNamed.Report(l.View, None{}))), `{"leftOut":[{"broker":"b","reason":"down"}]}`+"\n")
	l.Says(string(rig.Made(Resend.Report(l.View, None{}))), `"down"}`)
	l.Says(string(rig.Made(EndNamed.Report(l.View, None{}))), "remedy.*broker=b")
	l.Is(shown(l.Reschedule(rig.Ended(), "1@a", time.Time{})), "{id:2@a}")
	l.Is(l.LeftOut, "[]")
	_, _ = l.changeAttributes(rig.Ended(), AttributeInput{Topic: "T"}) // only the list fails
	l.Says(l.input("a attributes-set"), ":T")
}

func TestUndelivered_AreListedOldestFirst(t *testing.T) {
	l := newLab(t, each("parked", `{"List":[{"id":"7","storeMs":2}],"Total":1}`, `{"List":[{"id":"8","storeMs":1}],"Total":1}`)...)
	l.Says(shown(l.listParked(l.ctx, Paging{Length: Length{1}})), "total:2,.*id:8@b.*next:")
	l = newLab(t, each("dead-letters", `{"Rows":[{"storeMs":2}],"Starts":["7"],"Count":3}`, `{"Rows":[{"storeMs":1}],"Starts":["8"]}`)...)
	page := rig.Made(l.DeadLetters(l.ctx, "G", control.Selection{}, "", 1))
	l.Says(page, "ID:@b.*Unread:3")
	l.Says(shown(l.DeadLetters(l.ctx, "G", control.Selection{}, page.Next, 1)), "id:@a")
}

func TestSums_SkipWhatIsMissingAndNameWhatFails(t *testing.T) {
	l := newLab(t, each("purge", `{"messages":1,"pending":2}`, "!not-found", "!down", `{"messages":10,"pending":20}`)...)
	l.Is(shown(l.purge(l.ctx, purgeInput{})), "{messages:11,pending:22}")
	l.Is(l.LeftOut, "[{c down }]")
	l = newLab(t, each("purge", "!not-found", "!down", "!refused")...)
	l.Is(shown(l.purge(l.ctx, purgeInput{})), "b: down")
	l = newLab(t, each("dead-letter-groups", `[{"messages":1,"resent":2,"lastMs":9}]`, `[{"messages":3,"resent":4,"lastMs":8}]`)...)
	l.Is(rig.Made(l.DeadLetterGroups(l.ctx)), "[{ 4 6 9}]")
	l = newLab(t, each("pending-counts", `[{"fromMs":2,"messages":1}]`, `[{"fromMs":1,"messages":2},{"fromMs":2,"messages":4}]`)...)
	l.Is(rig.Made(l.CountPending(l.ctx, control.PendingFilter{}, 1)).Counts, "[{ 1 2} { 2 5}]")
	l = newLab(t, script{"history": `{"points":[{}]}`, "state": `{"Name":"a","Refusal":"slave"}`})
	assert.False(t, rig.Made(l.History(l.ctx, history.Query{})).Points[0].Partial, "a slave stands in for its group")
}

func TestBars_AreTheSameOnAllGroups(t *testing.T) {
	l := newLab(t, each("histogram", `{"stepMs":1}`, `{"stepMs":2} then null`)...)
	rig.Made(l.histogram(l.ctx, histogramInput{}))
	l.Says(l.input("b histogram"), "FromMs:1000,")
	l.Says(l.LeftOut, "Broker:b .*other bars")
	l.Is(shown(l.HistogramWithin(l.ctx, control.HistogramQuery{FromMs: 5}, 7)), context.DeadlineExceeded)
	l.Says(l.input("b histogram"), "FromMs:5,.*Limit:7")

	l = newLab(t, each("lateness", `{"bars":[{"delivered":1}]}`, `{"bars":[{"delivered":2}]}`, `{"stepMs":2}`)...)
	l.Is(rig.Made(l.Lateness(l.ctx, control.HistogramQuery{})).Bars[0].Delivered, 3)
	l.Says(l.input("b lateness"), "ToMs:1001,")
	l.Says(l.LeftOut, "Broker:c .*other bars")
}

func TestStartJob_RunsWhereThePreviewFoundMessages(t *testing.T) {
	groups := each("preview",
		`{"messages":1,"topics":{"T":1},"firstMs":3,"lastMs":9,"unread":1,"inTransit":2,"before":10}`,
		`{"messages":2,"topics":{"T":2},"firstMs":4,"lastMs":8,"before":20}`,
		`{"unread":3,"before":30}`, `{"inTransit":4,"before":40}`, `{"before":50}`, "!down")
	groups[1]["job-start"] = "!timeout"
	l := newLab(t, groups...)
	l.Is(shown(l.Preview(l.ctx, control.Change{Before: 7})),
		"{messages:3,topics:{T:3},firstMs:3,lastMs:9,unread:4,inTransit:6,before:0,beforeByBroker:{a:10,b:20,c:30,d:40,e:0}}")
	l.Is(l.input("a preview"), "{action:}")
	l.Is(l.input("a hold-moves"), "{action:}")
	l.Is(rig.Made(l.StartJob(l.ctx, control.Change{Rate: 3})).Brokers, "[a c d]")
	l.Says(l.input("c job-start"), `ID:\d{9},.*before:30,rate:1},User:ann`)
	l.Says(l.LeftOut, "Reason:down Remedy.*Broker:b Reason:timeout; if it lists job")

	l = newLab(t, nil, nil, nil)
	l.Is(rig.Made(l.StartJob(l.ctx, control.Change{BeforeByBroker: map[string]int64{"b": 0, "c": 0}})).Brokers, "[b]")
	l.Says(l.input("b job-start"), "before:1}")
	l.Says(l.LeftOut, "Broker:a Reason:the preview did not count")
	l.Says(shown(l.StartJob(l.ctx, control.Change{BeforeByBroker: map[string]int64{}})), "a message that matches")
	groups[0]["hold-moves"] = "!down"
	l = newLab(t, groups...)
	l.cluster.Own = &Local{Name: "b"}
	l.Says(shown(l.Preview(l.ctx, control.Change{Before: 7})), "messages:2,.*before:20,beforeByBroker:{b:20,")
	l.Says(l.input("b preview"), "before:7")
	l.Is(rig.Made(l.StartJob(l.ctx, control.Change{Rate: 12})).Brokers, "[c d]")
	l.Says(l.input("c job-start"), "rate:4}")
}

func TestJobCommands_ReachThePartsThatTheyFit(t *testing.T) {
	l := newLab(t, each("job", `{"state":"failed","changed":1}`, `{"state":"stopped"}`, `{"state":"done","changed":1,"undoneBy":5}`)...)
	rig.Made(l.resumeJob(l.ctx, resumeInput{firstSharedID, 10}))
	l.Is(l.input("a job-resume"), "{ID:100000000,Rate:5,UndoID:0,User:ann}")
	l.Is(rig.Made(l.undoJob(l.ctx, jobInput{firstSharedID})).Brokers, "[a]")
	l.Says(l.input("a job-undo"), `UndoID:\d{9},User:ann`)
	l.Says(shown(l.stopJob(l.ctx, jobInput{1})), "a and b each have a job 1")
	l.Says(shown(l.undoJob(l.ctx, jobInput{1})), "a and b each have a job 1")
	l.cluster.Own = &Local{Name: "b"}
	l.Is(rig.Made(l.showJob(l.ctx, jobInput{1})).Brokers, "[b]")
	l.Is(l.Clock().NowMs, 2000)

	l = newLab(t, script{"job": `{"state":"done"}`}, script{"job": `{"state":"running"}`, "job-stop": `{"state":"stopped"}`})
	l.Says(shown(l.undoJob(l.ctx, jobInput{firstSharedID})), "stop it first")
	l.Is(rig.Made(l.stopJob(l.ctx, jobInput{firstSharedID})).State, "stopped")
	l.Is(l.input("a job-stop"), "")
}

func TestJobs_JoinsOnlySharedNumbers(t *testing.T) {
	const shared = `{"id":100000000,"user":"ann","undoes":7,"changed":2,"change":{"ids":["x"],"rate":3,"before":9}}`
	l := newLab(t, each("jobs", `[{"id":1},`+shared+`]`, `[{"id":1,"startedMs":5},`+shared+`]`)...)
	l.Says(shown(l.listJobs(l.ctx, None{})), `id:1,.*\[b\].*ids:\[x@a,x@b\],rate:6},user:ann,.*changed:4,.*undoes:7,.*id:1,.*\[a\]`)
	l.Says(shown(newLab(t, script{"jobs": `[{"id":1},{"id":2}]`}).listJobs(l.ctx, None{})), "id:2,.*id:1,")
}

func TestNamedTimers_KeepsANameOnOnePage(t *testing.T) {
	l := newLab(t, each("named", `{"timers":[{"key":"k"}],"total":5,"totalCapped":true,"next":"n"}`, `{"timers":[{"key":"k"}],"total":1}`)...)
	l.Says(shown(l.NamedTimers(l.ctx, control.NamedFilter{Limit: 1})), `id:@a.*id:@b.*total:6,next:AGs,totalCapped:true`)
	assert.ErrorIs(t, rig.Err(l.NamedTimer(l.ctx, "", "other")), control.ErrNotFound)
	assert.ErrorIs(t, rig.Err(l.NamedTimer(l.ctx, "other", "k")), control.ErrNotFound)
}

func TestListPending_MergesPagesAndFollowsMoves(t *testing.T) {
	const found, moved = `{"Page":{"pending":[{"id":"x","dueMs":5}]}}`, `{"Moved":true}`
	for want, answers := range map[string][]string{
		`total:3,atLeast:true,.*unread:5,scanned:a: all,inTransit:7`: {
			`{"Page":{"total":1,"unread":2,"inTransit":3,"atLeast":true,"scanned":"all"}}`, `{"Page":{"total":2,"unread":3,"inTransit":4}}`,
		},
		`id:y@a,[^{]*next:4\..*@a`:     {`{"Page":{"pending":[{"id":"y","dueMs":4}],"next":"n"},"Unfinished":true}`, found},
		`atLeast:true.*id:x@c[^{]*\]}`: {`{"Unfinished":true}`, found, found, found},
		`id:x@b[^{]*next:5\..*@b`:      {found, found, found},
		`id:x@a`:                       {found + " then {}", moved},
		`id:x@b`:                       {moved, "{} then " + found},
		`inTransit:1`:                  {`{"Page":{"inTransit":1}} then {}`, moved},
		`pending:\[\]`:                 {`{"Moved":true,"Lasting":{"Topic":"U","Key":"k"}}`, "{} then {} then " + found},
		`^a: down`:                     {moved + " then !down", found + " then !down"},
		`id:x@c`:                       {`{"Moved":true,"Lasting":{"Topic":"T","Key":"k"}}`, "{}", "{} then {} then " + found},
	} {
		l := newLab(t, each("pending", answers...)...)
		l.Says(shown(l.ListPending(l.ctx, control.PendingFilter{Topic: "T", Limit: 2})), want)
	}
}

func TestLists_RefuseAForeignCursor(t *testing.T) {
	for _, after := range []string{"?", "YT0", "JQ"} { // no base64, "a=" and "%"
		assert.ErrorIs(t, rig.Err(twoGroups.ListPending(t.Context(), control.PendingFilter{After: after})), control.ErrInvalid)
		assert.ErrorIs(t, rig.Err(twoGroups.listParked(t.Context(), Paging{After: after})), control.ErrInvalid)
		assert.ErrorIs(t, rig.Err(twoGroups.DeadLetters(t.Context(), "G", control.Selection{}, after, 1)), control.ErrInvalid)
	}
}

func TestEachPending_SortsAndTellsItsGaps(t *testing.T) {
	const end = "\n" + `{"unread":2} then !down`
	groups := each(allPendingOperation, `{"id":"a","dueMs":2,"commitLogOffset":9}`+end, `{"id":"b","dueMs":2}`+end, `{"id":"c"}`+end, "!down")
	groups[0]["pending-moves"] = `{"End":7} then {"Moved":true}`
	l, order := newLab(t, groups...), ""
	visit := func(p *control.Pending) error {
		order += p.ID + " "
		return nil
	}
	l.Is(shown(l.EachPending(l.ctx, "T", func() {}, visit)), "{Unread:6,Moved:true}")
	l.Is(order, "c@c a@a b@b ")
	l.Is(l.input("a pending-moves"), "{Topic:T,Since:7}")
	l.Is(l.LeftOut, "[{d down }]")
	l.Is(shown(l.EachPending(l.ctx, "T", func() {}, visit)), "a: down")
	l = newLab(t, script{allPendingOperation: `{"unread":0}`, "pending-moves": `{"Moved":true} then {}`})
	assert.True(t, rig.Made(l.EachPending(l.ctx, "T", nil, nil)).Moved, "a move was under way at the start")
}

// addOutsiders adds groups of other clusters, and a name server that refuses with a code.
func (l *lab) addOutsiders(code int32) {
	nameServer := rig.Listen(l.T, func(*remoting.Exchange) error { return remoting.Errorf(code, "no route") })
	l.cluster.Own, l.cluster.NameServers = &Local{Cluster: "own"}, func() []string { return []string{nameServer} }
	l.outsiders = []admin.BrokerGroup{{Name: "x", Cluster: "Own"}, {Name: "y", Cluster: "Own", Addrs: []string{"up"}}, {Name: "z"}}
}

func TestNameOutsiders_NamesThoseThatNoRouteRulesOut(t *testing.T) {
	for code, want := range map[int32]int{remoting.TopicNotExist: 1, remoting.SystemError: 3} {
		l := newLab(t, nil)
		l.addOutsiders(code)
		l.NameOutsiders("T")
		assert.Len(t, l.LeftOut, want)
		assert.True(t, l.Knows("z"))
	}
}

func TestView_FailsIfEveryGroupFails(t *testing.T) {
	down := script{"preview": "!down", "histogram": "!down", "lateness": "!down", "named": "!down", "pending-moves": "!down", "purge": "cut"}
	l := newLab(t, down, down)
	l.Is(shown(l.StartJob(l.ctx, control.Change{})), "a: down")
	l.Is(shown(l.histogram(l.ctx, histogramInput{})), "a: down")
	l.Is(shown(l.Lateness(l.ctx, control.HistogramQuery{})), "a: down")
	l.Is(shown(l.NamedTimer(l.ctx, "T", "k")), "a: down")
	l.Is(shown(l.EachPending(l.ctx, "T", nil, nil)), "a: down")
	l.Says(shown(l.purge(l.ctx, purgeInput{})), "a: the answer of")
}

func TestActions_EachReportsThatItsGroupsFail(t *testing.T) {
	down := script{}
	for name := range procedures {
		down[name] = "!down"
	}
	delete(down, "state")
	for _, a := range Actions() {
		if a.Covers != AllGroups || strings.HasPrefix(a.Path(), "users") {
			continue
		}
		id, query, _ := strings.Cut(a.Example, "?")
		input := Input{Values: rig.Made(url.ParseQuery(query)), Body: func(into any) error { return json.Unmarshal([]byte(cmp.Or(a.Body, "{}")), into) }}
		if !strings.HasPrefix(a.Path(), "jobs") {
			id += "@a"
		}
		input.Values.Set("id", id)
		input.Values.Del("storedBefore")
		l := newLab(t, down, down)
		if a.Path() == "skip" { // as with ?broker=a
			l.members = l.members[:1]
		}
		l.addOutsiders(remoting.SystemError)
		assert.ErrorIs(t, rig.Err(a.Do(t.Context(), l.View, input)), control.ErrDown, a.Route)
		ownClusterOnly := regexp.MustCompile("{id}|attributes|GET jobs|history|skip").MatchString(a.Route)
		assert.Equal(t, l.isLeftOut("z"), !ownClusterOnly, a.Route)
	}
}

func TestStreams_ThatEndEarlyAreFailures(t *testing.T) {
	for want, s := range map[string]script{
		"EOF":           {allPendingOperation: `{"id":"a"}`},
		"the answer of": {allPendingOperation: "cut"},
		"down":          {allPendingOperation: `{"unread":0}`, "pending-moves": "{} then !down"},
		rig.Failed:      {allPendingOperation: "{}\n" + `{"unread":0}`},
	} {
		l := newLab(t, s)
		l.Says(shown(l.EachPending(l.ctx, "T", func() {}, func(*control.Pending) error { return rig.ErrFailed })), want)
	}
	abandoned := pieceWriter{task: &task{ctx: rig.Ended()}}
	assert.ErrorIs(t, rig.Err(abandoned.Write(make([]byte, pieceSize))), context.Canceled)
}

func TestKindOf_GivesEachErrorItsNameStatusPageAndExitCode(t *testing.T) {
	for want, errs := range map[string][]error{
		"stopping 503 503 9":        {admin.ErrAbsent},
		"stopping 503 503 1":        {control.ErrDown},
		"stopping 503 500 1":        {context.Canceled},
		"refused 409 503 9":         {ErrLeftOut},
		"refused 409 503 6":         {&admin.UnreachableError{}},
		"refused 409 409 5":         {control.ErrRefused},
		"refused 409 409 1":         {admin.ErrClosedLane},
		"invalid 400 400 5":         {Invalid("x")},
		"invalid 400 400 1":         {errors.Join(control.ErrInvalid, ErrIncompleteID), fault.ErrInvalid, admin.ErrInUse, admin.ErrLiteStart},
		"not-found 404 404 3":       {control.ErrNotFound},
		"too-late 409 409 4":        {control.ErrTooLate},
		"forbidden 403 403 1":       {errNotSuper},
		"real-clock 409 409 1":      {control.ErrRealClock},
		"nothing-pending 409 409 1": {control.ErrNothingPending},
		"limit 409 409 1":           {control.ErrLimit},
		"busy 408 409 1":            {control.ErrBusy},
		"busy 408 500 1":            {context.DeadlineExceeded},
		"internal 500 409 1":        {remoting.Errorf(remoting.SystemError, "x")},
		"internal 500 500 1":        {rig.ErrFailed},
	} {
		for _, err := range errs {
			k := KindOf(err)
			assert.Equal(t, fmt.Sprintf("%s %d %d %d", k.Name, k.Status, k.Page, k.Exit), want)
		}
	}
}
