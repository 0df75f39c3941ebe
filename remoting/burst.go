package remoting

// Finisher is work that a handler does once for a burst: the requests that arrived in one read.
type Finisher interface{ Finish() }

// AllowBursts is a server's promise to call FinishBurst before it writes replies or waits.
func (ex *Exchange) AllowBursts() { ex.bursts = true }

// Finisher returns what an earlier request of the burst gave to FinishLater, or nil.
func (ex *Exchange) Finisher() Finisher { return ex.finisher }

// FinishLater has f finished at the end of the burst. If it returns false, that is left to the caller.
func (ex *Exchange) FinishLater(f Finisher) bool {
	if !ex.bursts || ex.finisher != nil {
		return false
	}
	ex.finisher = f
	return true
}

// FinishBurst runs the Finisher, if there is one.
func (ex *Exchange) FinishBurst() {
	if f := ex.finisher; f != nil {
		ex.finisher = nil
		f.Finish()
	}
}
