#!/usr/bin/env bash
# Installs pinned release tools into the user's cache, if they are missing, and prints a PATH that includes them.
# Go tools come prebuilt from conda-forge if micromamba is installed, and are compiled otherwise.
# Debian packages are only unpacked: nothing is installed into the system.
#
#   PATH=$(tools/release/tool.sh goreleaser syft)
set -euo pipefail

cache=${XDG_CACHE_HOME:-$HOME/.cache}/wheelmq/tools
found=

# go_tool COMMAND VERSION CONDA_PACKAGE GO_PACKAGE
go_tool() {
  local dir=$cache/$1-$2
  conda_tool "$@" && return
  # A module of its own, because `go install` refuses tools whose go.mod has exclude directives.
  mkdir -p "$dir"
  (cd "$dir" && echo 'module tool' >go.mod && go get "$4@v$2" && go build -o "bin/$1" "$4")
}

# conda_tool COMMAND VERSION CONDA_PACKAGE
conda_tool() {
  local dir=$cache/$1-$2
  found+=$dir/bin:
  [ -x "$dir/bin/$1" ] && return
  command -v micromamba >/dev/null && micromamba create -qy -p "$dir" --override-channels -c conda-forge "$3=$2"
}

# python_tool COMMAND REQUIREMENT...
python_tool() {
  local dir=$cache/$1
  shift
  found+=$dir/bin:
  [ "$(cat "$dir/installed" 2>/dev/null)" = "$*" ] && return
  python3 -m venv --clear "$dir"
  "$dir/bin/pip" install --quiet --disable-pip-version-check --no-compile "$@"
  echo "$*" >"$dir/installed"
}

# debian_tool COMMAND PACKAGE...
debian_tool() {
  local name=$1 dir=$cache/$1 tmp deb
  shift
  command -v "$name" >/dev/null && return
  found+=$dir/usr/sbin:$dir/usr/bin:
  [ -d "$dir" ] && return
  command -v apt-get >/dev/null || { echo "please install $name"; exit 1; }
  tmp=$(mktemp -d "$dir.XXXXXX")
  (cd "$tmp" && { apt-get download -qq "$@" || { apt-get update -qq && apt-get download -qq "$@"; }; })
  for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp" && rm "$deb"; done
  mv "$tmp" "$dir"
}

mkdir -p "$cache"
# Two test suites may ask for one tool at the same time.
if command -v flock >/dev/null; then
  exec 9>"$cache/lock"
  flock 9
fi
for tool; do
  case $tool in
    goreleaser) go_tool goreleaser 2.11.2 goreleaser github.com/goreleaser/goreleaser/v2 ;;
    syft) go_tool syft 1.44.0 syft github.com/anchore/syft/cmd/syft ;;
    crane) go_tool crane 0.21.6 crane github.com/google/go-containerregistry/cmd/crane ;;
    actionlint) go_tool actionlint 1.7.12 actionlint github.com/rhysd/actionlint/cmd/actionlint ;;
    docker-compose) go_tool docker-compose 5.5.1 docker-compose github.com/docker/compose/v5/cmd ;;
    helm) go_tool helm 4.2.0 kubernetes-helm helm.sh/helm/v4/cmd/helm ;;
    kubernetes)
      if ! conda_tool etcd 3.4.16 etcd || ! conda_tool kube-apiserver 1.34.3 kubernetes-server; then
        echo "etcd and Kubernetes need micromamba and conda-forge" && exit 1
      fi ;;
    java8) conda_tool java 8.0.472 openjdk || { echo "Java 8 needs micromamba and conda-forge" && exit 1; } ;;
    garage) conda_tool garage 2.2.0 garage || { echo "Garage needs micromamba and conda-forge" && exit 1; } ;;
    seaweedfs) conda_tool weed 4.18 seaweedfs || { echo "SeaweedFS needs micromamba and conda-forge" && exit 1; } ;;
    wheel) python_tool wheel flit_core==4.2.0 wheel==0.48.0 packaging==26.4 ;;
    runc | debootstrap) debian_tool "$tool" "$tool" ;;
    dockerd) debian_tool dockerd docker.io containerd ;;
    *) echo "unknown tool $tool" && exit 1 ;;
  esac >&2
done
echo "$found$PATH"
