package remoting

// GetLanes asks a broker for its lanes. RocketMQ lacks it. Package internal/model/lane defines both bodies.
const GetLanes int32 = 9090
