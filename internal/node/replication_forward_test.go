package node_test

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/remoting"
)

func TestFormerMaster_ForwardsSendsAndTransactions(t *testing.T) {
	former, master := startPair(t)
	must(t, master.promote(false))
	former.awaitFollowing(master)
	before := master.bodies()
	offset := master.status().MaxOffset
	former.want(0, "", remoting.SendMessageV2, sendFields("T")+" f=4 i=TRAN_MSG\x01true\x02PGROUP\x01P\x02", "committed")
	former.send("plain")
	former.want(0, "", remoting.EndTransaction,
		fmt.Sprint("producerGroup=P commitOrRollback=8 tranStateTableOffset=0 commitLogOffset=", offset), "")
	master.awaitBodies(append(before, "plain", "committed")...)
}
