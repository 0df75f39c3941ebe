package web

// A right is what a route needs. The zero value admits every visitor.
type right int

const (
	toChange right = iota + 1
	toTest
	toChangeUsers
)

// A coverage says which brokers a screen shows or an act changes. A test refuses one without it.
type coverage int

const (
	allGroups coverage = iota + 1
	oneGroup           // and the screen says which
	thisServer
)

type screen struct {
	covers  coverage
	title   string
	section string // the screen that stands for it in the navigation; "" means itself
	needs   right
	load    func(*request) (data any, err error)
}

// inTurn makes a screen that reads the bodies of messages wait until the server has memory for them.
func inTurn(load func(*request) (any, error)) func(*request) (any, error) {
	return func(r *request) (any, error) {
		if r.opts.Cluster != nil {
			endTurn, err := r.opts.Cluster.Lists.Take(r.ctx)
			if err != nil {
				return nil, err
			}
			defer endTurn()
		}
		return load(r)
	}
}

// A redirect is the data of a screen that leads to another.
type redirect string

type act struct {
	covers   coverage
	needs    right
	do       func(*request) (next string, err error)
	question string // asked first, for an irreversible act without a preview screen
	done     string // shown afterwards
	form     string // the screen that shows a failure together with the input
}

const home = "overview"

var screens = map[string]screen{
	home:           {covers: allGroups, title: "Overview", load: loadOverview},
	"delays":       {covers: allGroups, title: "Delays", load: inTurn(loadDelays)},
	"named":        {covers: allGroups, title: "Recurring", load: loadNamed},
	"series":       {covers: allGroups, title: "Recurring", section: "named", load: loadSeries},
	"change":       {covers: allGroups, title: "Preview", section: "jobs", needs: toChange, load: loadChange},
	"jobs":         {covers: allGroups, title: "Changes", load: loadJobs},
	"job":          {covers: allGroups, title: "Changes", section: "jobs", load: loadJob},
	"topics":       {covers: allGroups, title: "Topics", load: loadTopics},
	"topic":        {covers: allGroups, title: "Topic", section: "topics", load: inTurn(loadTopic)},
	"lite":         {covers: allGroups, title: "Lite topics", section: "topics", load: loadLite},
	"find":         {covers: allGroups, title: "Search", load: inTurn(loadFind)},
	"download":     {covers: allGroups, title: "Download", section: "topics", load: inTurn(loadDownload)},
	"message":      {covers: allGroups, title: "Message", section: "topics", load: inTurn(loadMessage)},
	"send":         {covers: allGroups, title: "Send a message", section: "topics", needs: toChange, load: inTurn(loadSend)},
	"groups":       {covers: allGroups, title: "Groups", load: loadGroups},
	"group":        {covers: allGroups, title: "Group", section: "groups", load: loadGroup},
	"reset":        {covers: allGroups, title: "Reset offsets", section: "groups", needs: toChange, load: loadReset},
	"dead":         {covers: allGroups, title: "Dead letters", load: inTurn(loadDead)},
	"parked":       {covers: allGroups, title: "Parked", load: inTurn(loadParked)},
	"transactions": {covers: allGroups, title: "Transactions", load: inTurn(loadTransactions)},
	"connections":  {covers: allGroups, title: "Connections", load: loadConnections},
	"replicas":     {covers: allGroups, title: "Cluster", load: loadCluster},
	"users":        {covers: allGroups, title: "Users", load: loadUsers},
	"user":         {covers: allGroups, title: "User", section: "users", load: loadUser},
	"config":       {covers: oneGroup, title: "Configuration", load: loadConfig},
	"test":         {covers: thisServer, title: "Clock and faults", needs: toTest, load: loadTest},

	"new-topic":      {covers: allGroups, title: "New topic", section: "topics", needs: toChange, load: loadNewTopic},
	"topic-settings": {covers: allGroups, title: "Settings", section: "topics", needs: toChange, load: loadTopicSettings},
	"delete-topic":   {covers: allGroups, title: "Delete the topic", section: "topics", needs: toChange, load: loadTopicDeletion},
	"new-group":      {covers: allGroups, title: "New group", section: "groups", needs: toChange, load: loadNewGroup},
	"group-settings": {covers: allGroups, title: "Settings", section: "groups", needs: toChange, load: loadGroupSettings},
	"delete-group":   {covers: allGroups, title: "Delete the group", section: "groups", needs: toChange, load: loadGroupDeletion},
}

var acts = map[string]act{
	"change":       {covers: allGroups, needs: toChange, do: startJob, form: "change"},
	"stop-job":     {covers: allGroups, needs: toChange, do: stopJob},
	"resume-job":   {covers: allGroups, needs: toChange, do: resumeJob},
	"undo-job":     {covers: allGroups, needs: toChange, do: undoJob},
	"send":         {covers: oneGroup, needs: toChange, do: send, form: "send", done: "The message was sent."},
	"reset":        {covers: allGroups, needs: toChange, do: resetOffsets, done: "The offsets were reset."},
	"advance":      {covers: thisServer, needs: toTest, do: advanceClock, form: "test", done: "The clock was turned."},
	"add-fault":    {covers: thisServer, needs: toTest, do: addFault, form: "test", done: "The fault is active."},
	"remove-fault": {covers: thisServer, needs: toTest, do: removeFault, done: "The fault was removed."},
	"pause":        {covers: allGroups, needs: toChange, do: pauseSeries, done: "The timer is paused."},
	"resume":       {covers: allGroups, needs: toChange, do: resumeSeries, done: "The timer runs again."},
	"series":       {covers: allGroups, needs: toChange, do: changeSeries, form: "series", done: "The timer was changed."},
	"new-topic":    {covers: allGroups, needs: toChange, do: createTopic, form: "new-topic", done: "The topic was created."},
	"new-group":    {covers: allGroups, needs: toChange, do: createGroup, form: "new-group", done: "The group was created."},
	"delete-topic": {
		covers: allGroups, needs: toChange, do: deleteTopic, done: "The topic was deleted.",
		question: "The topic and all its messages will be deleted.",
	},
	"delete-group": {
		covers: allGroups, needs: toChange, do: deleteGroup, done: "The group was deleted.",
		question: "The group will be deleted with its offsets, retries and dead letters.",
	},
	"topic-settings": {
		covers: allGroups, needs: toChange, do: changeTopic, form: "topic-settings", done: "The settings were saved.",
	},
	"group-settings": {
		covers: allGroups, needs: toChange, do: changeGroup, form: "group-settings", done: "The settings were saved.",
	},
	"topic-attribute": {
		covers: allGroups, needs: toChange, do: setTopicAttribute, form: "topic", done: "The attribute was changed.",
	},
	"pause-group":  {covers: allGroups, needs: toChange, do: pauseGroup, form: "group", done: "The pause has begun."},
	"resume-group": {covers: allGroups, needs: toChange, do: resumeGroup, done: "The pause has ended."},
	"lane-open":    {covers: allGroups, needs: toChange, do: openLane, form: "group", done: "The lane is open."},
	"lane-close": {
		covers: allGroups, needs: toChange, do: closeLane, done: "The lane is closed.",
		question: "The base will get what the lane has not consumed.",
	},
	"group-attribute": {
		covers: allGroups, needs: toChange, do: setGroupAttribute, form: "group", done: "The attribute was changed.",
	},
	"create-user":   {covers: allGroups, needs: toChangeUsers, do: createUser, form: "users", done: "The user was created."},
	"user-password": {covers: allGroups, needs: toChangeUsers, do: setUserPassword, form: "user", done: "The password was changed."},
	"user-limit":    {covers: allGroups, needs: toChangeUsers, do: limitUser, form: "users", done: "The limit was changed."},
	"grant":         {covers: allGroups, needs: toChangeUsers, do: grantUser, form: "user", done: "The permissions were changed."},
	"revoke":        {covers: allGroups, needs: toChangeUsers, do: revokeUser, done: "The permissions were changed."},
	"disable-user":  {covers: allGroups, needs: toChangeUsers, do: disableUser, form: "user", done: "The user is disabled."},
	"enable-user":   {covers: allGroups, needs: toChangeUsers, do: enableUser, form: "user", done: "The user is enabled."},
	"delete-user": {
		covers: allGroups, needs: toChangeUsers, do: deleteUser, done: "The user was deleted.",
		question: "The user and its permissions will be deleted, and its clients refused.",
	},
	"end": {
		covers: allGroups, needs: toChange, do: endSeries, done: "The timer was ended.",
		question: "The timer will deliver no more messages.",
	},
	"resend": {
		covers: oneGroup, needs: toChange, do: resend, done: "The message was sent again.",
		question: "Consumers will receive this message once more.",
	},
	"purge": {
		covers: allGroups, needs: toChange, do: purgeTopic, done: "The topic was purged.",
		question: "All messages that the topic holds will be deleted. Pending delayed messages, retries and dead letters stay.",
	},
	"drop": {
		covers: oneGroup, needs: toChange, do: dropParked, done: "The message was dropped.",
		question: "The parked message will never be delivered.",
	},
}

var navigation = []string{
	home, "delays", "named", "topics", "groups", "dead", "parked", "jobs",
	"transactions", "connections", "replicas", "users", "config", "test",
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
