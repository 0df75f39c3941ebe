#!/bin/sh
# Runs the producer or the consumer of RocketMQ's quick start, given the name of its class.
home=$(dirname "$(readlink -f "$0")")/..
export ROCKETMQ_HOME="${ROCKETMQ_HOME:-$home}" PATH="$home:$PATH"
exec wheelmq mqadmin --class "$@"
