# This build beside earlier releases.

# The commit and the feature level of the last release, and the commit of the newest one with a lower
# level. A release that is being made has no commit yet.
read -r LAST_RELEASE LAST_LEVEL OLDER_RELEASE < <(node -p '
  const made = require("./test/releases/releases.json").filter(({ commit }) => commit);
  [made[0].commit, made[0].level, made.find(({ level }) => level < made[0].level).commit].join(" ")')

# upgrade_from COMMIT [options]
upgrade_from() {
  need_release "$1"
  long upgrade --seed 1 --from "$(script_of "$1")" "${@:2}"
}

stage_upgrade() {
  local level options=()
  level=$(node --import tsx --input-type=module --eval '
    import { FEATURE_LEVEL_MAX } from "./server/kv/index.ts";
    console.log(String(FEATURE_LEVEL_MAX));')
  [ "$level" -ne "$LAST_LEVEL" ] || options=(--same-level)
  upgrade_from $LAST_RELEASE "${options[@]}"
}

stage_roll_back() { upgrade_from $LAST_RELEASE --roll-back; }

stage_stopped_upgrade() {
  need_release $OLDER_RELEASE
  need_release $LAST_RELEASE
  local builds=(--from "$(script_of $OLDER_RELEASE)" --previous "$(script_of $LAST_RELEASE)")
  long stopped-upgrade --seed 1 "${builds[@]}"
  long stopped-upgrade --seed 2 "${builds[@]}" --wall-clock
}

stage_drills() {
  unshare --mount mount -t tmpfs tmpfs "$WORK" || skip "no disk can be filled without a tmpfs"
  losetup --find >/dev/null || skip "no disk can hang without a loop device"
  from_debian prometheus:prometheus mkfs.ext4:e2fsprogs
  need_release $LAST_RELEASE
  long drills --release "$(script_of $LAST_RELEASE)"
}

stage_http_answers() {
  need_release $LAST_RELEASE
  long http-answers --seed 1 --requests 5000 --beside "$(script_of $LAST_RELEASE)"
}

stage_whole_values() {
  need_release $LAST_RELEASE
  long whole-values --beside "$(script_of $LAST_RELEASE)"
  long whole-values --encrypted --beside "$(script_of $LAST_RELEASE)"
}

# A load that has begun is finished, which takes up to two minutes more.
stage_bystanders() {
  need_release $LAST_RELEASE
  long bystanders --seconds 6 --minutes 8 --beside "$(script_of $LAST_RELEASE)"
}

stage_loadtest() {
  npm run loadtest -- --quick
  npm run bench -- sizes --kib 100 --clients 2 --rounds 1 --seconds 0.5
  npm run bench -- full --keys 500 --rounds 1 --warm 0.5 --seconds 1
  need_redis
  npm run bench -- client --callers 50 --rounds 1 --seconds 0.2
}

# The last release and this build take turns, so a busy machine slows both. The figures are only
# printed; a failed request fails the stage.
stage_speed() {
  need_release $LAST_RELEASE
  npm run bench -- builds --seconds 1 --beside "$(script_of $LAST_RELEASE)"
}
