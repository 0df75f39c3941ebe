package web

// A tab is one of the parts of a page, of which the page shows one.
type tab struct{ Name, Title string }

var (
	groupTabs = []tab{{"offsets", "Offsets"}, {periodField, "History"}, {"members", "Members"}, {"lanes", "Lanes"}, {"attributes", "Attributes"}}
	topicTabs = []tab{{"messages", "Messages"}, {periodField, "History"}, {"groups", "Consumer groups"}, {"queues", "Queues"}, {"attributes", "Attributes"}}
)

// offerTabs opens the tab that the link names, or else the first. A field such as history=day also names its tab.
func (r *request) offerTabs(tabs []tab) {
	r.Tabs, r.Tab = tabs, tabs[0].Name
	for _, t := range tabs {
		if r.Get("tab") == t.Name || (r.Get("tab") == "" && r.form.Has(t.Name)) {
			r.Tab = t.Name
		}
	}
}
