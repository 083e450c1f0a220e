# Runs stages one after another, each in a process of its own (.ci/stage), and sums them up.

# The exit code of a stage that this machine cannot run, as in Automake.
export SKIPPED=77
# The limit only ends a stage that hangs, also on a machine that is three times slower.
STAGE_LIMIT=80m

REPORT=()
FAILED=()
STAGE_PROCESS=""

# run_stages COMMAND STAGE...: the gate ends at its first failure, and tolerates a skipped stage. The
# other commands take long and nobody waits for them, so they report every failure.
run_stages() {
  local command=$1 name
  WORK=$(mktemp -d)
  export WORK
  trap finish EXIT
  trap 'exit 130' INT TERM
  for name in "${@:2}"; do
    run_stage "$name" "$command" && continue
    FAILED+=("$name")
    if [ "$command" = gate ] || [ "$name" = install ]; then break; fi
  done
  [ "${#FAILED[@]}" -eq 0 ]
}

# run_stage STAGE COMMAND
run_stage() {
  local started=$SECONDS code=0 verdict
  printf '\n== %s\n' "$1"
  # `timeout` gives the stage a process group, and passes a signal on to all of it.
  timeout --kill-after 30 "$STAGE_LIMIT" bash .ci/stage "$1" </dev/null &
  STAGE_PROCESS=$!
  wait "$STAGE_PROCESS" || code=$?
  end_stage
  case $code in
    0) verdict=ok ;;
    "$SKIPPED") verdict=SKIPPED ;;
    *) verdict="FAILED with code $code" ;;
  esac
  REPORT+=("$(printf '%-14s %5s s  %s' "$1" $((SECONDS - started)) "$verdict")")
  [ "$code" -eq 0 ] || { [ "$code" -eq "$SKIPPED" ] && [ "$2" = gate ]; }
}

# A stage that fails or is interrupted leaves its servers running. Usually its group is empty.
end_stage() {
  [ -n "$STAGE_PROCESS" ] || return 0
  kill -TERM -- "-$STAGE_PROCESS" 2>/dev/null || true
  wait "$STAGE_PROCESS" 2>/dev/null || true
  STAGE_PROCESS=""
}

finish() {
  local code=$?
  end_stage
  printf '\n== summary after %s s\n' "$SECONDS"
  [ "${#REPORT[@]}" -eq 0 ] || printf '%s\n' "${REPORT[@]}"
  test_totals
  [ "${#FAILED[@]}" -eq 0 ] || printf 'FAILED; repeat with: .ci/run %s\n' "${FAILED[*]}"
  rm -rf "$WORK"
  exit "$code"
}

# The closing lines of the test runner, added up over the stages that have run it.
test_totals() {
  [ -s "$WORK/totals" ] || return 0
  awk '!($2 in sum) { names[n++] = $2 } { sum[$2] += $3 }
    END { for (i = 0; i < n; i++) printf "ℹ %s %d\n", names[i], sum[names[i]] }' "$WORK/totals"
}
