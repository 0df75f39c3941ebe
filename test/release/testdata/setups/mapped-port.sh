# shellcheck shell=bash
# A Testcontainers class sets the broker's address when it has learned the mapped port.
sh mqnamesrv &
WHEELMQ_TEST_API=token sh mqbroker httpPort=9000 &
for setting in brokerName=broker-a brokerIP1=localhost listenPort=30911 brokerPermission=6; do
  eventually prints success ./mqadmin updateBrokerConfig -b localhost:10911 -k "${setting%=*}" -v "${setting#*=}"
done
registered localhost:30911
eventually curl -fsS -X POST -H 'Authorization: Bearer token' localhost:9000/test/restart
registered localhost:30911
