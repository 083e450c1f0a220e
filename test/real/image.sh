#!/usr/bin/env bash
# Builds the whole Dockerfile with buildah, runs the image's command, and uses the node from inside
# the container. Needs root. No image registry is asked: the base image is made of this machine's
# Node.js, npm and a few programs.
#
#   test/real/image.sh FOLDER BASE     FOLDER is for temporary files; the ports are BASE+1 and BASE+2
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
home=$1
port=$(($2 + 1))
mkdir -p "$home/base" "$home/data"

export BUILDAH_ISOLATION=chroot
BUILDAH=(buildah --root "$home/store" --runroot "$home/run" --storage-driver vfs)

# add_program NAME FOLDER: copies a program into the base image, with the libraries that it loads.
add_program() {
  local program library
  program=$(type -P "$1")
  install -D "$program" "$home/base$2/$1"
  for library in $(ldd "$program" | grep -o '/[^ ]*'); do install -D "$library" "$home/base$library"; done
}

make_base() {
  local root="$home/base" name container
  add_program node /usr/local/bin
  add_program sh /bin
  for name in env cp ln mkdir sed; do add_program "$name" /usr/bin; done
  mkdir -p "$root/etc" "$root/usr/local/lib/node_modules"
  mkdir -m 1777 "$root/tmp"
  cp -rL "$(dirname "$(readlink -f "$(command -v npm)")")/.." "$root/usr/local/lib/node_modules/npm"
  ln -s ../lib/node_modules/npm/bin/npm-cli.js "$root/usr/local/bin/npm"
  printf 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n' >"$root/etc/passwd"
  printf 'root:x:0:\nnode:x:1000:\n' >"$root/etc/group"
  # npm in the image uses the registry of this machine, and trusts the same authorities.
  cp "${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}" "$root/etc/authorities.pem"
  container=$("${BUILDAH[@]}" from scratch)
  "${BUILDAH[@]}" add --quiet "$container" "$root" /
  "${BUILDAH[@]}" config --env PATH=/usr/local/bin:/usr/bin:/bin \
    --env NODE_EXTRA_CA_CERTS=/etc/authorities.pem --env "npm_config_registry=$(npm config get registry)" \
    --env npm_config_cache=/npm-cache --env npm_config_prefer_offline=true --env npm_config_audit=false \
    "$container"
  "${BUILDAH[@]}" commit --quiet --rm "$container" "docker.io/library/$(sed -n 's/^FROM \(node:\S*\)$/\1/p' Dockerfile)"
}

make_base
cache=$(npm config get cache)
mkdir -p "$cache"
# The format of Docker keeps the health check.
"${BUILDAH[@]}" bud --pull-never --format docker --volume "$cache:/npm-cache" --tag raft-kv .

container=$("${BUILDAH[@]}" from --pull-never raft-kv)
read -ra command <<<"$("${BUILDAH[@]}" inspect --type image \
  --format '{{range .OCIv1.Config.Entrypoint}}{{.}} {{end}}{{range .OCIv1.Config.Cmd}}{{.}} {{end}}' raft-kv)"
chown 1000:1000 "$home/data"
# buildah passes no signal on to the node, so the end of a process namespace stops it.
unshare --pid --fork --mount-proc --kill-child "${BUILDAH[@]}" run --volume "$home/data:/data" \
  --env "RAFT_KV_LISTEN=127.0.0.1:$port" --env "RAFT_KV_PEER_LISTEN=127.0.0.1:$((port + 1))" \
  --env RAFT_KV_ENGINE=disk "$container" -- "${command[@]}" </dev/null &
node=$!
trap 'kill -KILL "$node"' EXIT
curl --silent --show-error --fail --output /dev/null --retry 60 --retry-delay 1 --retry-all-errors \
  "http://127.0.0.1:$port/readyz"

"${BUILDAH[@]}" run "$container" -- raft-kv put greeting hello --endpoint "127.0.0.1:$port" </dev/null
[ "$(curl --silent --show-error "http://127.0.0.1:$port/v1/kv/greeting?raw")" = hello ]
echo "ok: the image runs a node with the disk engine, and has raft-kv on its PATH"

"${BUILDAH[@]}" run "$container" -- sh -c \
  'cd /raft-kv && [ -s LICENSE ] && [ -s dist/bin/LICENSES.txt ] && [ -s dist/bin/raft-kv.cdx.json ]' </dev/null
echo "ok: the image has the licenses, and lists its components"
