# Seeds that nobody has tried, slow machines, and advisories. A run with seeds prints a command that
# repeats the one that failed.

# Prints a first seed, above those of the other stages and of the manual.
new_seed() { node -p 'require("node:crypto").randomInt(1e6, 1e9)'; }

stage_new_simulator() { long soak --duration 8000 --from "$(new_seed)" --seeds 500; }

stage_new_lab() { long lab --from "$(new_seed)" --seeds 8; }

stage_new_redis() { compare_with_redis "$(new_seed)" 20 100; }

stage_new_etcd() {
  need_etcd
  long etcd --from "$(new_seed)" --seeds 50
}

stage_slowness() {
  [ "$(id -u)" -eq 0 ] || skip "only root can slow down disks and CPUs"
  node --import tsx --input-type=module --eval '
    import { limitCpu } from "./loadtest/processes/control-group.ts";
    const group = limitCpu("raft-kv-probe", { quotaMs: 5, periodMs: 250 });
    if (group === undefined) process.exit(1);
    group.remove();' || skip "there is no right to make control groups"
  from_debian strace:strace ss:iproute2
  need_etcd
  long slowness
}

stage_power() {
  [ "$(uname -m)" = x86_64 ] || skip "the guest runs this machine's Node.js on x86-64"
  unshare --mount true || skip "the guest and the image need root, and the right to make namespaces"
  from_debian qemu-system-x86_64:qemu-system-x86 qemu-img:qemu-utils mmdebstrap:mmdebstrap \
    mke2fs:e2fsprogs buildah:buildah
  long power --seed "$(new_seed)"
}

# Fails if a bundled package has a known vulnerability, or if the advisories cannot be fetched.
stage_audit() {
  from_conda osv-scanner osv-scanner
  osv-scanner scan source --lockfile dist/bin/raft-kv.cdx.json
}
