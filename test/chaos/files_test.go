package chaos

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
)

// A round with damage ends only when the logs are equal again, so the record must be repaired.
var damages = []fault{
	{"damage: a record of a slave", func(r *run) { r.kill(r.slave); r.damageRecord(r.slave); r.scrub() }},
	{"damage: a record of the master, which restarts", func(r *run) { r.kill(r.master); r.damageRecord(r.master); r.scrub() }},
	{"damage: a record of a slave that becomes master", func(r *run) {
		r.kill(r.slave)
		r.damageRecord(r.slave)
		r.promoteSlave()
		r.scrub()
	}},
	{"damage: a queue of a slave that becomes master", func(r *run) {
		r.kill(r.slave)
		r.damageQueue(r.slave)
		r.promoteSlave()
		r.scrub()
	}},
}

var deletions = []fault{
	{"deleted log files: the last two of a slave that becomes master", func(r *run) {
		r.kill(r.slave)
		r.deleteLastLogFiles(r.slave)
		r.promoteSlave()
	}},
	{"deleted log files: the last two of the master, which restarts", func(r *run) {
		r.kill(r.master)
		r.deleteLastLogFiles(r.master)
	}},
	{"deleted log files: by retention, then an empty broker becomes master", func(r *run) {
		r.expireLog()
		r.kill(r.slave)
		r.wipe(r.slave)
		r.promoteSlave()
	}},
	{"deleted log files: by retention, while a slave is away that becomes master", func(r *run) {
		r.kill(r.slave)
		r.load.AwaitSends(200)
		r.expireLog()
		r.promoteSlave()
	}},
}

// promoteSlave starts the slave and makes it the master.
func (r *run) promoteSlave() {
	r.slave.Start()
	r.slave.AwaitPort()
	r.AwaitInSync()
	r.Elect(r.slave)
	r.holdForSuccessor()
}

var plainBody = regexp.MustCompile(`plain-\d+ `)

// damageRecord flips a bit in the body of a message.
func (r *run) damageRecord(n *group.Node) {
	files := n.LogFiles()
	// The last files are the likeliest, since a start reads them.
	for i := max(0, len(files)-1-r.random.IntN(4)); i >= 0; i-- {
		content := r.read(files[i])
		if bodies := plainBody.FindAllIndex(content, -1); len(bodies) > 0 {
			r.flip(files[i], content, bodies[r.random.IntN(len(bodies))][0])
			return
		}
	}
	r.t.Fatalf("the log of %s holds no plain message", n)
}

// damageQueue flips a bit in the log offset of a queue unit.
func (r *run) damageQueue(n *group.Node) {
	const unitSize, lastOffsetByte, sizeEnd = 20, 7, 12
	files := require.Value(filepath.Glob(filepath.Join(n.Store, "consumequeue", traffic.Topic, "*", "0*")))(r.t)
	for _, file := range slices.Backward(files) {
		content := r.read(file)
		for at := len(content) - unitSize; at >= 0; at -= unitSize {
			if content[at+sizeEnd-1] != 0 && r.random.IntN(5) == 0 {
				r.flip(file, content, at+lastOffsetByte)
				return
			}
		}
	}
}

func (r *run) flip(file string, content []byte, at int) {
	r.t.Logf("    byte %d of %s", at, file)
	require.NoError(r.t, writeAt(file, []byte{content[at] ^ 1<<r.random.IntN(8)}, at))
}

// scrub starts every broker, and has them check their stores until none knows of damage.
func (r *run) scrub() {
	r.repair()
	r.AwaitInSync()
	r.awaitCommand("scrub", "start", "--wait")
}

// deleteLastLogFiles deletes the file that is being written and the one before, with any that was prepared ahead. It
// spares the first file of a short log, because a broker rightly refuses to start without any.
func (r *run) deleteLastLogFiles(n *group.Node) {
	left := 2
	for _, file := range slices.Backward(n.LogFiles()[1:]) {
		if left == 0 {
			return
		}
		if plainBody.Match(r.read(file)) {
			left--
		}
		require.NoError(r.t, os.Remove(file))
	}
}

// expireLog makes retention delete all that it may, after the consumers and the history have got it.
func (r *run) expireLog() {
	r.load.AwaitSends(150) // fills a file
	r.load.Drain()
	master := r.AwaitWhole()
	r.load.Archive(master)
	first := master.LogFiles()[0]
	r.awaitCommand("config", "set", "cleanFileForciblyEnable=true", "diskSpaceCleanForciblyRatio=1")
	r.Await("the deletion of "+first, func() error {
		if master.LogFiles()[0] == first {
			return os.ErrExist
		}
		return nil
	})
	time.Sleep(time.Second) // for the slaves
	r.awaitCommand("config", "set", "cleanFileForciblyEnable=false", "diskSpaceCleanForciblyRatio=85")
	master = r.AwaitInSync()
	end := require.Value(master.LogEnd())(r.t)
	r.ForgetLog(end / group.LogFileSize * group.LogFileSize)
	r.t.Logf("    the log of %s begins at %s", master, filepath.Base(master.LogFiles()[0]))
	r.load.Resume()
}

// awaitCommand repeats a command until it succeeds.
func (r *run) awaitCommand(args ...string) {
	r.t.Helper()
	r.Await(fmt.Sprint("wheelmq ", args), func() error {
		_, err := r.TryWheelMQ(append(args, "-n", strings.Join(r.NameServers(), ";"))...)
		return err
	})
}

func (r *run) read(file string) []byte {
	return require.Value(os.ReadFile(file))(r.t)
}
