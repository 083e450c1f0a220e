# Runs in virtual time, with fixed seeds. The stage full_size has the first 80 seeds of the
# simulator, and the tests have the first one of the lab.

stage_simulate() { long simulate --seed 7 --elle "$WORK/history.edn"; }

stage_soak() { long soak --duration 8000 --from 81 --seeds 100; }

stage_lab() {
  long lab --from 2 --seeds 4 &
  local first=$!
  long lab --from 6 --seeds 4
  wait "$first"
}

stage_discovery() { long discovery --seed 101 --seeds 20; }

stage_model() { long model --minutes 1; }

stage_traces() { long traces --from 101 --seeds 10; }
