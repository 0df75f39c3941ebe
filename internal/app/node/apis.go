package node

import (
	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/proxy"
)

// assembleAPIs makes the handlers of /admin/ and /api/v1/, which outlive a restart.
func (i *Instance) assembleAPIs() {
	i.operationsAPI = httpapi.Operations(i.apiOptions(i.adminToken(), "operations API"), i.operations)
	i.messagesAPI = httpapi.NewMessages(httpapi.MessagesOptions{Direct: i.direct, Operations: i.operationsAPI, Users: i.access.Guard()})
}

func (i *Instance) direct() *proxy.Direct {
	if n := i.current(); n != nil {
		return n.direct
	}
	return nil
}
