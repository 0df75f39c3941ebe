package remoting

// Requests about a broker's role, which RocketMQ lacks. Package broker/replica defines their bodies.
const (
	GetReplicaStatus int32 = 9001
	PromoteBroker    int32 = 9002
	DemoteBroker     int32 = 9003
	CatchUpReplica   int32 = 9004
)
