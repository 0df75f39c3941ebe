package explorer

// A knownFault is a broken promise that is not mended yet. The explorer leaves out the step that would meet the fault,
// unless it runs with -known. Whoever mends one deletes its name here, and the compiler shows where it was avoided.
type knownFault string

// No fault is known.
var _ = avoid

// met reports whether the explorer goes where the fault shows.
func (knownFault) met() bool { return *meetKnown }

// avoid skips a step in which the fault would show.
func avoid(f knownFault, shows bool) { need(!shows || f.met()) }
