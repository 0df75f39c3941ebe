#!/bin/sh
# Runs the server of one of RocketMQ's main classes. The other scripts do not call this one, because set-ups edit or
# replace it to tune a JVM.
while [ $# -gt 0 ]; do
  word=$1
  shift
  case $word in
    -*) export JAVA_OPT_EXT="$JAVA_OPT_EXT $word" ;;
    *.NamesrvStartup | *.BrokerStartup | *.ProxyStartup | *.ControllerStartup)
      package=${word%.*}
      exec "$(dirname "$0")/mq${package##*.}" "$@"
      ;;
    *) break ;;
  esac
done
echo "$0: there is no JVM; use mqnamesrv, mqbroker, mqproxy or mqcontroller" >&2
exit 1
