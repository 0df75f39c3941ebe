package chaos

import (
	"time"

	"github.com/wheelmq/wheelmq/test/ha/group"
)

// lostAnswers let the clients' requests arrive, and keep the answers from them for longer than they wait.
var lostAnswers = []fault{
	{"lost answers: to all clients", loseAnswers},
	{"lost answers: then both masters are killed", func(r *run) {
		second := r.secondMaster()
		loseAnswers(r)
		r.kill(r.master, second)
		r.Heal()
		r.hold()
	}},
}

// doubtfulKeys leave a group with keys of which the producers cannot know whether it has kept them.
var doubtfulKeys = []fault{
	{"doubtful keys: the first master loses its slaves, then it is killed", killWithUnconfirmedKeys},
	{"doubtful keys: the second master loses its slaves, then it is killed", func(r *run) {
		r.aimAt(r.second)
		killWithUnconfirmedKeys(r)
	}},
	{"doubtful keys: a home's answers to the other group vanish, then it is killed", func(r *run) {
		home := r.secondMaster()
		r.Drop(home.Host, r.master.Host)
		r.hold()
		r.kill(home)
		r.hold()
	}},
}

// newHomes start a drain and call it off. It could not end, because the other group needs the keys for their window.
var newHomes = []fault{
	{"new homes: the old home is killed", rehoming(func(r *run, old *group.Node) { r.kill(old) })},
	{"new homes: the new home is killed", rehoming(func(r *run, _ *group.Node) { r.kill(r.master) })},
	{"new homes: the answers are lost meanwhile", rehoming(func(r *run, _ *group.Node) { loseAnswers(r) })},
}

func loseAnswers(r *run) {
	for _, n := range r.Nodes() {
		r.Drop(n.Host, r.Client)
	}
	time.Sleep(2 * time.Second)
	r.hold()
	if r.repeaters != nil {
		r.repeaters.answersLost = true
	}
}

func killWithUnconfirmedKeys(r *run) {
	r.Cut(r.master.Host, r.slave.Host, r.otherSlave.Host)
	time.Sleep(time.Second)
	r.pause(time.Second)
	r.kill(r.master)
	r.hold()
}

func rehoming(bring func(r *run, old *group.Node)) func(*run) {
	return func(r *run) {
		old := r.secondMaster()
		r.awaitCommand("drain", r.second.BrokerName, "--detach")
		r.pause(500 * time.Millisecond)
		bring(r, old)
		r.hold()
		r.repair()
		r.awaitRepeaters()
		r.awaitCommand("drain", r.second.BrokerName, "--cancel")
	}
}
