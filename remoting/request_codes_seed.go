package remoting

// Requests of a replica for its master's clock and files, which RocketMQ lacks. Package broker/seed defines their
// bodies.
const (
	GetSeedOffer int32 = 9020
	GetSeed      int32 = 9021
)
