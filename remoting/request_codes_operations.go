package remoting

// Requests with which operators reach all broker groups. RocketMQ lacks them.
const (
	Operate           int32 = 9050 // package internal/app/operations defines the body
	ReadBackup        int32 = 9051 // the same
	ForgetAbsentGroup int32 = 9052 // to a name server; the body is the group's name
	GetFindings       int32 = 9053
)

// ClusterInfoRequest is the header of GET_BROKER_CLUSTER_INFO (106), which has none in RocketMQ.
type ClusterInfoRequest struct {
	Absent bool // list also the groups whose last broker has gone, without addresses
}

func (h *ClusterInfoRequest) fields(f *headerFields) { f.mark("showAbsent", &h.Absent) }
