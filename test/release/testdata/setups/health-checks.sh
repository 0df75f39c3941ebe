# shellcheck shell=bash
# The checks of Compose files, on a broker with a proxy in its process.
sh mqnamesrv &
eventually grep -s 'The Name Server boot success' ~/logs/rocketmqlogs/namesrv.log
prints '#Cluster Name' sh mqadmin clusterList
sh mqbroker --enable-proxy &
eventually grep -s 'startup successfully' ~/logs/rocketmqlogs/proxy.log
for log in broker proxy; do prints 'boot success' tail ~/logs/rocketmqlogs/$log.log; done
nc -nz 127.0.0.1 8080
sh -c 'echo >/dev/tcp/localhost/8081'
prints :10911 netstat -an
prints NamesrvStartup ps -ef
curl -s http://mq_ns:10911/
