#!/usr/bin/env bash
# Runs a command in an environment where Go builds for Windows, and go test runs under Wine.
#
#   tools/wine.sh go test ./store
#   tools/wine.sh wine bin/wheelmq.exe serve
#
# All Windows builds go through this script, so they have the same flags and share Go's build cache.
set -euo pipefail

dir=${XDG_CACHE_HOME:-$HOME/.cache}/wheelmq/wine
export WINEPREFIX=$dir/prefix WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe=' LC_ALL=C.UTF-8
mkdir -p "$dir"

# Go's runtime takes its random bytes from a library that Wine 8 lacks. This replacement forwards to an older function.
library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
if [ ! -e "$library" ]; then
  wine wineboot --init
  wine winecfg -v win10
  printf 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$dir/random.def"
  [ -e "$library" ] || x86_64-w64-mingw32-ld --shared --entry 0 -o "$library" "$dir/random.def"
fi

# Wine's services inherit the output of the first program, and go test would wait for them to close it. So they start here,
# and a shell that ends with this script keeps them running.
wine cmd /c exit >/dev/null 2>&1
exec 3> >(exec wine cmd >/dev/null 2>&1)

# Wine 8 lacks the call that os.RemoveAll tries first, and reports that with an error that Go does not expect. The overlay
# selects Go's fallback for older versions of Windows.
original=$(go env GOROOT)/src/internal/syscall/windows/at_windows.go
overlay=$(mktemp -d)
trap 'rm -r "$overlay"' EXIT
sed 's/^var TestDeleteatFallback bool/& = true/' "$original" >"$overlay/at_windows.go"
printf '{"Replace": {"%s": "%s"}}\n' "$original" "$overlay/at_windows.go" >"$overlay/overlay.json"

export GOOS=windows GOARCH=amd64 CGO_ENABLED=0
# To compile faster, nothing gets debug information, and third-party modules are not optimized. The last match wins.
compiler="'-gcflags=all=-N -l -dwarf=false' -gcflags=std=-dwarf=false -gcflags=github.com/wheelmq/...=-dwarf=false"
export GOFLAGS="-buildvcs=false -pgo=off $compiler -overlay=$overlay/overlay.json -exec=wine"
"$@" 3>&-
