# The user as whom mqadmin signs. This is RocketMQ's sample, which no server knows unless you create it.
accessKey: rocketmq2
secretKey: 12345678
