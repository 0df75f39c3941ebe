# shellcheck shell=bash
# Both servers start at once and meet over loopback. The test counts start lines and waits for every port.
{
  ./mqnamesrv &
  ./mqbroker -n localhost:9876 &
} &>/tmp/out
eventually grep 'The Name Server boot success' /tmp/out
eventually grep 'The broker\[broker-a, 192.0.2.2:10911\] boot success' /tmp/out
prints '^2$' grep -c 'boot success' /tmp/out
for port in 9876 10909 10911 10912; do
  cat /proc/net/tcp* | awk '{print $2}' | grep -i ":$(printf %04x $port)"
done
registered 192.0.2.2:10911
round_trip
