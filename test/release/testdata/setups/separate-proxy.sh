# shellcheck shell=bash
# The quick start: three servers, and the two examples. The consumer and the producer do not wait for the servers.
sh tools.sh org.apache.rocketmq.example.quickstart.Consumer >/tmp/received &
sh mqproxy &
sh mqbroker &
sh mqnamesrv &
sh tools.sh org.apache.rocketmq.example.quickstart.Producer >/tmp/sent
prints '^1000$' grep -c SEND_OK /tmp/sent
eventually prints '^1000$' grep -c 'Receive New Messages' /tmp/received
eventually prints 'Diff Total: 0' sh mqadmin consumerProgress -g please_rename_unique_group_name_4
eventually prints :8080 sh mqadmin topicRoute -n localhost:8080 -t TopicTest
