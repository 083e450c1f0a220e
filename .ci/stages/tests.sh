# From a fresh clone to the tests.

stage_install() {
  need_programs &
  local programs=$!
  npm ci
  wait "$programs"
}

stage_check() {
  npm run check
  npm run lint
}

# As a person types it: in a terminal, where programs behave otherwise than in a pipe.
stage_terminal() {
  run_tests script --quiet --return --command "npm test" /dev/null
}

# The image has the newest Node.js 24, whichever version this machine has.
stage_tests_node24() {
  local binary
  binary=$(fetch_node 24)
  PATH="$(dirname "$binary"):$PATH"
  [[ "$(node --version)" == v24.* ]] || fail "$binary is not Node 24"
  run_tests npm test
}

# The slow tests of the gate. A test whose program is missing is skipped alone.
stage_tests() {
  need_browser
  run_tests npm test -- --gate
}

# All tests that the stages terminal, tests and nightly_tests leave out, or one shard of them.
stage_extended_tests() {
  need_libraries &
  local libraries=$!
  if has micromamba; then
    from_conda minio minio-server
    from_conda helm kubernetes-helm
  fi
  if has go; then need_etcd; fi
  need_browser
  wait "$libraries"
  run_tests npm test -- --extended ${SHARD:+"--shard=$SHARD"}
}

# The slow tests that repeat other checks (test/runner/gate.mjs).
stage_nightly_tests() { run_tests npm test -- --nightly; }

# The tests of which the gate runs fewer seeds or rounds.
stage_full_size() {
  local files
  mapfile -t files < <(git grep -l '/sized.ts"' -- '*.test.ts')
  need_libraries
  FULL_SIZE=1 run_tests node test/run.mjs "${files[@]}"
}

# run_tests COMMAND...: keeps the runner's closing lines for the summary.
run_tests() {
  local code=0 totals
  "$@" 2>&1 | tee "$WORK/tests.log" || code=$?
  totals=$(sed -E 's/\x1b\[[0-9;]*[A-Za-z]//g; s/\r//g' "$WORK/tests.log" |
    grep -aE '^ℹ (tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [0-9]+$')
  printf '%s\n' "$totals" >>"$WORK/totals"
  [ "$code" -eq 0 ] || return "$code"
  grep -qx 'ℹ skipped 0' <<<"$totals" || skip "some tests cannot run on this machine; see above"
}

# Fails for each planted bug that no test finds.
stage_planted() { long planted; }

# Fails for each row of test/real/options that passes although the node ignores its option.
stage_options() { long options; }
