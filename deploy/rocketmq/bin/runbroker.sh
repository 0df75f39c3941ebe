#!/bin/sh
# Without a JVM to tune, this is the same as runserver.sh.
exec "$(dirname "$0")/runserver.sh" "$@"
