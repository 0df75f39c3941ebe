package remoting

// Requests about reads of messages that are not in memory.
const (
	UpdateColdDataFlowCtrConfig int32 = 2001
	RemoveColdDataFlowCtrConfig int32 = 2002
	GetColdDataFlowCtrInfo      int32 = 2003
	SetCommitLogReadMode        int32 = 2004
)
