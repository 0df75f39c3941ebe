package finding

import (
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

// Brokers, controllers and commands all report these findings. They share the words, so that Arrange joins their reports.

// RejectedRemedy is the advice for a broker that has messages but is not a member of its group.
const RejectedRemedy = "see \"A broker is rejected\" in docs/runbooks/no-master.md"

// Rejected returns the finding about a broker that its controllers turn away.
func Rejected(group, addr string) Finding {
	return BrokerRejected.Found(fmt.Sprintf("the broker at %s has messages, but is not a member of %s", addr, group), RejectedRemedy)
}

// RecoverCommand begins the only command that controllers without a leader accept.
const RecoverCommand = "wheelmq controller recover"

// MajorityRemedy returns the advice for controllers without a leader, and the command within it. The command needs a running
// controller, so there is none unless survivors has one.
func MajorityRemedy(survivors []string) (remedy, command string) {
	lastResort := "see \"Lost controllers\" in docs/runbooks/no-master.md"
	if len(survivors) > 0 {
		command = RecoverCommand + " -a " + plaintext.ShellWord(strings.Join(survivors, ";"))
		lastResort = fmt.Sprintf("run %v", command)
	}
	return fmt.Sprintf("start the servers that are down, or repair the network, until a majority responds (either one, if two of three are down); "+
		"if they are lost for good, %v", lastResort), command
}
