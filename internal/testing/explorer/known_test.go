package explorer

// A knownFault is a broken promise that is not mended yet. The explorer leaves out the step that would meet the fault,
// unless it runs with -known. Whoever mends one deletes its name here, and the compiler shows where it was avoided.
type knownFault string

const (
	whyMissesCancelByKey   knownFault = "why calls a message pending or overdue that was replaced or cancelled by its timer key"
	whyMissesMarker        knownFault = "why calls a message pending or overdue that TIMER_DEL_UNIQKEY has cancelled"
	whyMisjudgesMixedGroup knownFault = "why calls a message unread that a group has consumed over HTTP, while a member subscribes to another topic"
)

// met reports whether the explorer goes where the fault shows.
func (knownFault) met() bool { return *meetKnown }

// avoid skips a step in which the fault would show.
func avoid(f knownFault, shows bool) { need(!shows || f.met()) }
