# shellcheck shell=bash
# Other programs have the two ports that WheelMQ does not need.
for port in 8080 10912; do
  nc -lk $port &
  eventually nc -z localhost $port
done
sh mqnamesrv &
sh mqbroker --enable-proxy &
eventually grep -s 'startup successfully' ~/logs/rocketmqlogs/proxy.log
round_trip
