# Installs the programs that stages call. Each function skips the stage if the machine has no way to
# get the program, and fails if the installation fails.

# Programs and releases are built once for each machine. Their names contain their versions.
TOOLS=${XDG_CACHE_HOME:-$HOME/.cache}/raft-kv-ci

has() { command -v "$1" >/dev/null; }

# from_debian PROGRAM:PACKAGE...
from_debian() {
  local missing=() as_root=() tool
  for tool in "$@"; do has "${tool%%:*}" || missing+=("${tool##*:}"); done
  [ "${#missing[@]}" -gt 0 ] || return 0
  has apt-get || fail "please install ${missing[*]}"
  [ "$(id -u)" -eq 0 ] || as_root=(sudo)
  "${as_root[@]}" apt-get update -q
  "${as_root[@]}" apt-get install -qy --no-install-recommends "${missing[@]}"
}

declare -A CONDA_VERSIONS=(
  [kubernetes-client]=1.34.3
  [kubernetes-helm]=4.2.0
  [kubernetes-server]=1.34.3
  [minio-server]=2025.01.20.14.49.07
  [osv-scanner]=2.2.2
  [redis-server]=7.2.11
)

# from_conda PROGRAM PACKAGE [VERSION]: puts the program into the PATH, before any other version.
from_conda() {
  local version=${3:-${CONDA_VERSIONS[$2]}}
  local home="$TOOLS/$2-$version"
  if [ ! -x "$home/bin/$1" ]; then
    has micromamba || skip "there is no micromamba to install $2 $version"
    micromamba create --quiet --yes --prefix "$home" --channel conda-forge "$2==$version"
  fi
  export PATH="$home/bin:$PATH"
}

# from_pypi PACKAGE VERSION: puts the package's programs into the PATH.
from_pypi() {
  local home="$TOOLS/$1-$2"
  has python3 || skip "there is no Python 3 to install $1"
  python3 -m venv "$home"
  "$home/bin/pip" install --quiet --disable-pip-version-check "$1==$2"
  export PATH="$home/bin:$PATH"
}

# from_go PROGRAM PACKAGE MODULE VERSION: puts the program into the PATH. It is built in a module of
# its own, because `go install` needs a module proxy that lists versions.
from_go() {
  local home="$TOOLS/$1-$4" module="$WORK/build-$1"
  export PATH="$home:$PATH"
  [ ! -x "$home/$1" ] || return 0
  has go || skip "there is no Go to build $1"
  mkdir -p "$module" "$home"
  printf '//go:build tools\n\npackage tools\n\nimport _ "%s"\n' "$2" >"$module/tools.go"
  go -C "$module" mod init tools
  go -C "$module" mod edit -require="$3@$4"
  go -C "$module" mod tidy
  go -C "$module" build -ldflags="-s -w" -o "$home/$1" "$2"
}

# Answers are compared with those of a real etcd, which no distribution has in a recent version.
need_etcd() {
  [ -n "${ETCD:-}" ] || from_go etcd go.etcd.io/etcd/server/v3 go.etcd.io/etcd/server/v3 v3.6.17
}

# Replies are compared with those of one version, whichever the machine has.
need_redis() { from_conda redis-server redis-server; }

# That version has no fields that expire.
need_redis_8() { from_conda redis-server redis-server 8.8.0; }

# What the tests and long runs call beside Node.js.
need_programs() {
  local programs=(curl:curl ip:iproute2 unshare:util-linux mount:mount script:bsdutils
    redis-cli:redis-tools redis-server:redis-server sidekiq:ruby-sidekiq nutcracker:nutcracker
    etcdctl:etcd-client promtool:prometheus systemd-analyze:systemd age:age fish:fish zsh:zsh
    nginx:nginx nginx:libnginx-mod-stream haproxy:haproxy mkfs.btrfs:btrfs-progs
    mkfs.xfs:xfsprogs mkfs.ext4:e2fsprogs strace:strace)
  # Ubuntu's package of the browser only installs a snap.
  if grep -qs '^ID=debian' /etc/os-release; then programs+=(chromium:chromium); fi
  from_debian "${programs[@]}"
}

# The programs in test/real/libraries/, whose installation takes a minute.
need_libraries() {
  [ ! -e "$WORK/libraries" ] || return 0
  test/real/libraries/install.sh
  touch "$WORK/libraries"
}

need_browser() {
  local found
  found=$(command -v chromium google-chrome chromium-browser | head -n 1) || true
  [ -z "$found" ] || export CHROMIUM="$found"
}

# need_release COMMIT: builds that release at its script_of.
need_release() {
  local home="$TOOLS/release-$1"
  [ ! -e "$home/built" ] || return 0
  git cat-file -e "$1^{commit}" 2>/dev/null || skip "this clone does not have the release $1"
  rm -rf "$home"
  mkdir -p "$home"
  git archive "$1" | tar -x -C "$home"
  (cd "$home" && npm ci --silent)
  touch "$home/built"
}

script_of() { printf '%s' "$TOOLS/release-$1/dist/bin/raft-kv.cjs"; }

# Prints the path of this build as `npm pack` makes it.
packed() {
  [ -e "$WORK/raft-kv.tgz" ] ||
    mv "$WORK/$(npm pack --silent --ignore-scripts --pack-destination "$WORK" | tail -n 1)" \
      "$WORK/raft-kv.tgz"
  printf '%s' "$WORK/raft-kv.tgz"
}
