package chaos

import (
	"time"
)

// These faults hit one of three combined servers and leave a healthy majority. They last until the clients with default
// settings are served again.

var endedServers = []fault{
	{"server ends: the master is killed", lasting(func(r *run) { r.kill(r.master) })},
	{"server ends: a slave is killed", lasting(func(r *run) { r.kill(r.slave) })},
	{"server ends: the master stops in order", lasting(func(r *run) { r.master.Stop() })},
	{"server ends: the master restarts at once", lasting(func(r *run) { r.kill(r.master); r.master.Start() })},
}

// Clients reach a server that is cut off.
var cutOffServers = []fault{
	{"server cut off: master", lasting(func(r *run) { r.Cut(r.master.Host, r.servers()...) })},
	{"server cut off: master, which cannot send", lasting(func(r *run) { r.Drop(r.master.Host, r.servers()...) })},
	{"server cut off: slave", lasting(func(r *run) { r.Cut(r.slave.Host, r.othersThan(r.slave)...) })},
	{"server cut off: the controllers' leader", lasting(func(r *run) { r.Cut(r.controller.Host, r.othersThan(r.controller)...) })},
}

var silentServers = []fault{
	{"server silent: the master freezes", lasting(func(r *run) { r.noteSilence(r.master, false); r.master.Freeze() })},
	{"server silent: a slave freezes", lasting(func(r *run) { r.noteSilence(r.slave, false); r.slave.Freeze() })},
	{"server silent: the master loses power", lasting(func(r *run) { r.cutPower(r.master) })},
}

func lasting(bring func(r *run)) func(*run) {
	return func(r *run) {
		r.awaitNameServers()
		bring(r)
		r.measureService(duringFault, time.Now())
		r.hold()
	}
}
