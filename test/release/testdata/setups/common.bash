# shellcheck shell=bash
# What the set-ups share. Each runs inside the image, on a machine whose address is 192.0.2.2 and whose name is mq_ns.
set -eEu
trap 'echo "failed in line $LINENO: $BASH_COMMAND"' ERR
export NAMESRV_ADDR=mq_ns:9876

# eventually COMMAND... repeats a command until it succeeds.
eventually() {
  until "$@"; do
    ((SECONDS < PATIENCE)) || { echo "never succeeded: $*" && exit 1; }
    sleep 0.1
  done
}

# prints PATTERN COMMAND...
prints() { "${@:2}" | grep -E -- "$1" >/dev/null; }

# registered ADDRESS waits until routes have the address.
registered() { eventually prints "\"$1\"" sh mqadmin topicRoute -t TBW102; }

round_trip() {
  eventually prints SEND_OK sh mqadmin sendMessage -t orders -p first-order
  eventually prints first-order wheelmq tail orders
}
