# Builds the whole Dockerfile with buildah, as the image raft-kv. Needs root. No image registry is
# asked: the base image is made of this machine's Node.js, npm and a few programs.
#
# Source it in the root of the clone, with a folder for temporary files in `home`. BUILDAH is then
# the command that knows the image.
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
  # The real base image has flock, without which a node would lock its directory in another way.
  for name in env cp flock ln mkdir sed; do add_program "$name" /usr/bin; done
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
