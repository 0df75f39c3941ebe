#!/usr/bin/env bash
# Runs a command in an environment where Go builds for Windows. The linters and the tests under Wine both use it, so they
# share Go's build cache. Releases do not use it.
#
#   tools/for-windows.sh go vet ./...
set -euo pipefail

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# An overlay cannot replace files in the module cache, where Go keeps a downloaded toolchain, so that one is copied.
root=$(go env GOROOT)
if [[ $root == "$(go env GOMODCACHE)"/* ]]; then
  cp -R "$root" "$work/go"
  root=$work/go
  chmod -R u+w "$root"
  export GOROOT=$root PATH=$root/bin:$PATH GOTOOLCHAIN=local
fi

# Wine 8 lacks the call that os.RemoveAll tries first, and reports that with an error that Go does not expect. The overlay
# selects Go's fallback for older versions of Windows.
original=$root/src/internal/syscall/windows/at_windows.go
sed 's/^var TestDeleteatFallback bool/& = true/' "$original" >"$work/at_windows.go"
printf '{"Replace": {"%s": "%s"}}\n' "$original" "$work/at_windows.go" >"$work/overlay.json"

GOOS=windows GOARCH=amd64 CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -overlay=$work/overlay.json" "$@"
