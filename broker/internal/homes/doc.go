// Package homes gives each key of a named timer, and each dedup key, one home among the broker groups that have its topic.
//
// # Views
//
// The homes of a topic are the groups with the highest [Rank] for it, and a hash picks one of them for each key. A
// group's view of a topic lists these homes, and the groups that hold strays: keys whose home is elsewhere. A group
// stores a keyed send, or gives a key away, only under a view that every other group has agreed to (survey.go).
//
// A group agrees to a view by dropping its own if that differs, after the work under it has ended. To get a view again it
// must ask all others, which then drop theirs. So two groups never act under different homes, and no view needs a lease
// or a version. A view that stands keeps working while other groups are down.
//
// # Strays
//
// Before the home stores a send, it has each group with strays hand over that key. The old message is thus pending until
// the new one replaces it, in one log. Meanwhile each group sends its other strays home (strays.go). When none are left,
// a send costs no round trip.
package homes
