package web

// A right is what a route needs. The zero value admits every visitor.
type right int

const (
	toChange right = iota + 1
	toTest
)

type screen struct {
	title   string
	section string // the screen that stands for it in the navigation; "" means itself
	needs   right
	load    func(*request) (data any, err error)
}

// A redirect is the data of a screen that leads to another.
type redirect string

type act struct {
	needs    right
	do       func(*request) (next string, err error)
	question string // asked first, for an irreversible act without a preview screen
	done     string // shown afterwards
	form     string // the screen that shows a failure together with the input
}

const home = "overview"

var screens = map[string]screen{
	home:           {title: "Overview", load: loadOverview},
	"delays":       {title: "Delays", load: loadDelays},
	"named":        {title: "Recurring", load: loadNamed},
	"series":       {title: "Recurring", section: "named", load: loadSeries},
	"change":       {title: "Preview", section: "jobs", needs: toChange, load: loadChange},
	"jobs":         {title: "Changes", load: loadJobs},
	"job":          {title: "Changes", section: "jobs", load: loadJob},
	"topics":       {title: "Topics", load: loadTopics},
	"topic":        {title: "Topic", section: "topics", load: loadTopic},
	"find":         {title: "Search", load: loadFind},
	"message":      {title: "Message", section: "topics", load: loadMessage},
	"send":         {title: "Send a message", section: "topics", needs: toChange, load: loadSend},
	"groups":       {title: "Groups", load: loadGroups},
	"group":        {title: "Group", section: "groups", load: loadGroup},
	"reset":        {title: "Reset offsets", section: "groups", needs: toChange, load: loadReset},
	"dead":         {title: "Dead letters", load: loadDead},
	"parked":       {title: "Parked", load: loadParked},
	"transactions": {title: "Transactions", load: loadTransactions},
	"connections":  {title: "Connections", load: loadConnections},
	"replicas":     {title: "Replicas", load: loadReplicas},
	"config":       {title: "Configuration", load: loadConfig},
	"test":         {title: "Clock and faults", needs: toTest, load: loadTest},
}

var acts = map[string]act{
	"change":       {needs: toChange, do: startJob, form: "change"},
	"stop-job":     {needs: toChange, do: stopJob},
	"resume-job":   {needs: toChange, do: resumeJob},
	"undo-job":     {needs: toChange, do: undoJob},
	"send":         {needs: toChange, do: send, form: "send", done: "The message was sent."},
	"reset":        {needs: toChange, do: resetOffsets, done: "The offsets were reset."},
	"advance":      {needs: toTest, do: advanceClock, form: "test", done: "The clock was turned."},
	"add-fault":    {needs: toTest, do: addFault, form: "test", done: "The fault is active."},
	"remove-fault": {needs: toTest, do: removeFault, done: "The fault was removed."},
	"pause":        {needs: toChange, do: pauseSeries, done: "The timer is paused."},
	"resume":       {needs: toChange, do: resumeSeries, done: "The timer runs again."},
	"series":       {needs: toChange, do: changeSeries, form: "series", done: "The timer was changed."},
	"end": {
		needs: toChange, do: endSeries, done: "The timer was ended.",
		question: "The timer will deliver no more messages.",
	},
	"resend": {
		needs: toChange, do: resend, done: "The message was sent again.",
		question: "Consumers will receive this message once more.",
	},
	"drop": {
		needs: toChange, do: dropParked, done: "The message was dropped.",
		question: "The parked message will never be delivered.",
	},
}

var navigation = []string{
	home, "delays", "named", "topics", "groups", "dead", "parked", "jobs",
	"transactions", "connections", "replicas", "config", "test",
}

type navigationItem struct{ Name, Title string }

// Navigation returns the sections that the visitor may open.
func (r *request) Navigation() (items []navigationItem) {
	for _, name := range navigation {
		if s := screens[name]; s.needs != toTest || (r.opts.Test && r.Visitor.MayTest) {
			items = append(items, navigationItem{name, r.T(s.title)})
		}
	}
	return items
}
