package remoting

// SyncStateSet lists the brokers that have everything their master acknowledged. It is the body of 1001 and 1008, and of
// the responses to 1001, 1003 and 1004.
type SyncStateSet struct {
	Members []int64 `json:"syncStateSet"`
	Epoch   int32   `json:"syncStateSetEpoch"`
}

// BrokerMemberGroup holds the addresses of a group by broker id.
type BrokerMemberGroup struct {
	BrokerAddrs map[int64]string `json:"brokerAddrs"`
	BrokerName  string           `json:"brokerName"`
	Cluster     string           `json:"cluster"`
}

// ElectMasterBody answers CONTROLLER_ELECT_MASTER (1002).
type ElectMasterBody struct {
	BrokerMemberGroup *BrokerMemberGroup `json:"brokerMemberGroup,omitempty"`
	SyncStateSet      []int64            `json:"syncStateSet"`
}

// ReplicaIdentity is one broker as a controller sees it.
type ReplicaIdentity struct {
	Alive         bool   `json:"alive"`
	BrokerAddress string `json:"brokerAddress"`
	BrokerID      int64  `json:"brokerId"`
	BrokerName    string `json:"brokerName"`
}

// ReplicasInfo is one group as a controller sees it.
type ReplicasInfo struct {
	MasterInfo
	InSyncReplicas    []ReplicaIdentity `json:"inSyncReplicas"`
	NotInSyncReplicas []ReplicaIdentity `json:"notInSyncReplicas"`
	// Rejected is WheelMQ's: the addresses of running brokers that have messages, but are not members.
	Rejected []string `json:"wheelmqRejected,omitempty"`
}

// BrokerReplicasInfo answers CONTROLLER_GET_SYNC_STATE_DATA (1006).
type BrokerReplicasInfo struct {
	ReplicasInfoTable map[string]ReplicasInfo `json:"replicasInfoTable"`
}

// EpochEntry is the part of a log that one master wrote. The last entry ends at math.MaxInt64.
type EpochEntry struct {
	EndOffset   int64 `json:"endOffset"`
	Epoch       int32 `json:"epoch"`
	StartOffset int64 `json:"startOffset"`
}

// EpochCache answers GET_BROKER_EPOCH_CACHE (1007).
type EpochCache struct {
	BrokerID    int64        `json:"brokerId"`
	BrokerName  string       `json:"brokerName"`
	ClusterName string       `json:"clusterName"`
	EpochList   []EpochEntry `json:"epochList"`
	MaxOffset   int64        `json:"maxOffset"`
}
