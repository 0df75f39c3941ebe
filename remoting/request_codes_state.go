package remoting

// GetReplicaState asks a WheelMQ master for its tables and progress beside the log. RocketMQ does not know it.
const GetReplicaState int32 = 9010
