# shellcheck shell=bash
# A set-up numbers its masters with brokerId, which RocketMQ ignores for that role.
./mqnamesrv &
./mqbroker brokerName=broker-b brokerId=1 brokerRole=ASYNC_MASTER &>/tmp/output &
eventually prints 'broker-b +0 ' sh mqadmin clusterList
round_trip
eventually grep 'brokerId=1 has no effect' /tmp/output
# These may be meant as slaves, and must not become second masters.
./mqbroker brokerId=1 2>&1 | grep 'needs brokerRole=SLAVE'
./mqbroker brokerId=1 brokerRole=ASYNC_MASTER haMasterAddress=mq_ns:10912 2>&1 | grep 'needs brokerRole=SLAVE'
