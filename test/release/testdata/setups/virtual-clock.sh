# shellcheck shell=bash
# One variable adds the test API to a set-up that is otherwise unchanged.
export WHEELMQ_TEST_API=token
sh mqnamesrv &
sh mqbroker &
round_trip
wheelmq send orders reminder --in 2h
advance=(curl -sS -X POST 'http://mq_ns:10911/test/clock/advance?duration=3h')
prints '40[13]$' "${advance[@]}" -w '%{http_code}'
"${advance[@]}" -f -H 'Authorization: Bearer token'
eventually prints reminder wheelmq tail orders
