#!/usr/bin/env bash
# Tests the Windows build, either in Git Bash on Windows or through tools/wine.sh.
# The argument "all" adds the tests of the store, wheelmqtest and the Go example.
set -euo pipefail
cd "$(dirname "$0")/.."

flags=(-short -count=1 -vet=off -timeout 30m)

go build -o bin/wheelmq.exe ./cmd/wheelmq
go test "${flags[@]}" ./internal/base/oserror ./internal/disk/filename ./internal/disk/osfile
go test -C test "${flags[@]}" ./windows

if [ "${1:-}" = all ]; then
  go test "${flags[@]}" ./store/... ./wheelmqtest
  go test -C examples/go "${flags[@]}" ./...
fi
