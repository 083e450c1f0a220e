# Real processes under faults. Safety is judged. With --any-speed, times are only printed, because
# the machine may be slow or shared.

# with_last_release NAME [options]: repeats a long run with the last release, for its times.
with_last_release() {
  need_release $LAST_RELEASE
  printf 'For comparison, the last release:\n'
  LONG_RUN_BUILD=$(script_of $LAST_RELEASE) npm run long -- "$@" ||
    printf 'The last release fails this run, which says nothing about this build.\n'
}

stage_kill() { long kill --cycles 6 --seed 1 --any-speed; }

stage_chaos() {
  long chaos --minutes 1 --seed 1 --faults-only --any-speed
  unshare --mount mount -t tmpfs tmpfs "$WORK" || skip "no disk could be filled without a tmpfs"
}

stage_losses() {
  unshare --net true || skip "there is no right to make network namespaces"
  long losses --losses 10 --seed 1 --any-speed
}

stage_grow() {
  long grow --seed 1 --any-speed
  long grow --seed 2 --any-speed
}

stage_watching() { long watching --kills 10 --seed 1; }

stage_repair() { long repair --rounds 5 --seed 1; }

stage_fuzz() {
  long fuzz --minutes 0.3 --seed 1
  long fuzz --minutes 0.3 --seed 2 --tls
}

stage_abuse() {
  long abuse --any-speed
  with_last_release abuse --any-speed
}

stage_jobs() { long jobs --jobs 5000 --kills 4 --seed 1; }

stage_schedules() { long schedules --seed 1; }

stage_work() { long work --jobs 5000 --kills 4 --seed 1; }

stage_queues() {
  need_libraries
  long queues --jobs 2000 --kills 4 --seed 1
  long one-attempt --faults 4 --seed 1
}

# under_load ROWS
under_load() {
  # A node with less memory keeps less history, so its backups are in danger with less data.
  long busy --parts main --rows "$1" --mib 100 --seconds 4 \
    --flags=--memory-bytes=1GiB --minutes 5 --any-speed
}

stage_busy() { under_load restart,replace,backup,overload; }

# No test takes a backup of that much data under load, so a release keeps this row.
stage_busy_backup() { under_load backup; }

stage_steady() {
  local options=(--minutes 0.2 --faults 2 --seed 1 --any-speed)
  long steady "${options[@]}"
  with_last_release steady "${options[@]}"
}
