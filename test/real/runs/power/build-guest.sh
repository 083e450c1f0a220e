#!/usr/bin/env bash
# Builds the guest: Debian with systemd and Docker but without curl, this machine's Node.js, and this
# build, installed as the manual says. Needs root, and starts in the root of a built clone.
#
#   build-guest.sh FOLDER [MIRROR]     makes FOLDER/root, and FOLDER/root.img with the same files
set -euo pipefail
source .ci/tools.sh
home=$1
mirror=${2:-}
root=$home/root

SUITE=trixie
# The cloud kernel mounts an NVMe root by itself. tiny-initramfs only satisfies its package.
PACKAGES=linux-image-cloud-amd64,tiny-initramfs,kmod,iproute2,socat,e2fsprogs,xfsprogs,btrfs-progs
PACKAGES+=,eatmydata,libatomic1,systemd-sysv,dbus,docker.io,docker-cli
BASE=$TOOLS/guest-$SUITE-$(sha256sum <<<"$PACKAGES" | cut -c 1-8).tar

build_base() {
  [ -n "$mirror" ] || mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  : "${mirror:?apt knows no mirror of Debian; run apt-get update, or name one with --mirror}"
  mkdir -p "$TOOLS"
  mmdebstrap --variant=minbase --format=tar --include="$PACKAGES" --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/'{doc,locale}'/*' "$SUITE" "$BASE.partial" "$mirror"
  mv "$BASE.partial" "$BASE"
}

install_product() {
  local archive advice
  install "$(node -p process.execPath)" "$root/usr/local/bin/node"
  archive=$(WORK=$home packed)
  advice=$(grep -m 1 '^npm install.* lmdb' docs/engines.md)
  (
    cd "$home"
    # npm would otherwise look for the machine's settings below the new prefix.
    npm_config_globalconfig=$(npm config get globalconfig)
    export npm_config_globalconfig npm_config_prefix=$root/usr/local
    npm install --global "$archive"
    bash -c "$advice"
  )
}

# The host runs commands through a shell on port 7. The guest starts it with systemd, or without.
install_shell() {
  install -D /dev/stdin "$root/rig/shell" <<'END'
#!/bin/sh -e
export PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root
modprobe -a virtio_pci virtio_net virtio_blk
ip link set lo up
ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0
(until grep -q ':0007 ' /proc/net/tcp; do sleep 0.1; done; echo the shell listens >/dev/console) &
exec socat TCP4-LISTEN:7,fork,reuseaddr,nodelay EXEC:/bin/bash,nofork,stderr
END
  install /dev/stdin "$root/rig/init" <<'END'
#!/bin/sh -e
mount -t proc proc /proc
mount -t sysfs sys /sys
mountpoint -q /dev || mount -t devtmpfs dev /dev
mkdir /dev/shm
for folder in /dev/shm /run /tmp; do mount -t tmpfs tmpfs $folder; done
exec /rig/shell
END
  printf '[Service]\nExecStart=/rig/shell\n[Install]\nWantedBy=multi-user.target\n' \
    >"$root/etc/systemd/system/shell.service"
  chroot "$root" systemctl enable shell.service
}

[ -e "$BASE" ] || build_base
mkdir "$root"
tar --extract --numeric-owner --file "$BASE" --directory "$root"
echo guest >"$root/etc/hostname"
echo '127.0.0.1 localhost guest' >"$root/etc/hosts"
: >"$root/etc/resolv.conf"
chroot "$root" systemctl disable docker.service docker.socket containerd.service
# No node needs these, and they would take most of an emulated boot.
rm "$root"/usr/lib/systemd/system-generators/*
chroot "$root" systemctl mask {getty,timers}.target {ldconfig,e2scrub_reap,kmod-static-nodes,modprobe@}.service \
  systemd-{logind,binfmt,sysusers,random-seed,journal-catalog-update,journal-flush,tmpfiles-setup-dev{,-early}}.service \
  {dev-{hugepages,mqueue},sys-kernel-{debug,tracing,config},sys-fs-fuse-connections}.mount
install_product
install_shell
mke2fs -q -t ext4 -d "$root" "$home/root.img" 4G
