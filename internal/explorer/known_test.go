package explorer

// A knownFault is a broken promise that is not mended yet. The explorer leaves out the step that would meet the fault,
// unless it runs with -known. Whoever mends one deletes its name here, and the compiler shows where it was avoided.
type knownFault string

const (
	commitMissesMovedKey     knownFault = "a transaction that cancels or keeps a timer key misses a key that has moved since its half message"
	markerMissesOtherGroup   knownFault = "TIMER_DEL_UNIQKEY is accepted and has no effect at another broker group than its message's"
	pausedTimerStopsShift    knownFault = "one paused timer makes timers reschedule --by refuse all the others"
	undoRevivesMovedKey      knownFault = "an undo revives a message whose key was cancelled or sent again at a new home"
	whyMissesCancelByKey     knownFault = "why calls a message pending or overdue that was replaced or cancelled by its timer key"
	undoneMessageExpires     knownFault = "the time to live of a message that an undo delivers late starts at its former due time, not at the undo"
	whyMissesMarker          knownFault = "why calls a message pending or overdue that TIMER_DEL_UNIQKEY has cancelled"
	whyMisjudgesMixedGroup   knownFault = "why calls a message unread that a group has consumed over HTTP, while a member subscribes to another topic"
	pausedTimerRefusesRecall knownFault = "on a virtual clock, the recall of a paused timer is refused with code 13"
	commitMissesDeletedTopic knownFault = "once its topic is made anew, a half message that went to its dedup key's home can be neither committed nor rolled back"
)

// met reports whether the explorer goes where the fault shows.
func (knownFault) met() bool { return *meetKnown }

// avoid skips a step in which the fault would show.
func avoid(f knownFault, shows bool) { need(!shows || f.met()) }
