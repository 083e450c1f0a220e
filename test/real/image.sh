#!/usr/bin/env bash
# Builds the image, runs its command, and uses the node from inside the container. Needs root.
#
#   test/real/image.sh FOLDER BASE     FOLDER is for temporary files; the ports are BASE+1 and BASE+2
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
home=$1
port=$(($2 + 1))
mkdir -p "$home/data"

source test/real/build-image.sh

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

# The check runs inside, since buildah may mount a folder of its own for the image's VOLUME. The code
# 75 tells a lock that is held from any other failure of flock.
"${BUILDAH[@]}" run --volume "$home/data:/data" "$container" -- sh -c '
  flock --nonblock --conflict-exit-code 75 /data sh -c :
  [ $? -eq 75 ] && for file in /data/*; do [ ! -S "$file" ] || exit 1; done' </dev/null
echo "ok: the node holds the flock of its directory, and keeps no socket there"

"${BUILDAH[@]}" run "$container" -- sh -c \
  'cd /raft-kv && [ -s LICENSE ] && [ -s dist/bin/LICENSES.txt ] && [ -s dist/bin/raft-kv.cdx.json ]' </dev/null
echo "ok: the image has the licenses, and lists its components"
