package remoting

// VerifySignature asks a WheelMQ broker whether a user has signed a text. RocketMQ does not know it.
const VerifySignature int32 = 9040
