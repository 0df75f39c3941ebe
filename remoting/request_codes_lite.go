package remoting

// ListLiteTopics lists the lite topics of a parent, which RocketMQ cannot.
const ListLiteTopics int32 = 9080
