# Seeds that nobody has tried. Each run prints a command that repeats a seed that failed.

# Prints a first seed, above those of the other stages and of the manual.
new_seed() { node -p 'require("node:crypto").randomInt(1e6, 1e9)'; }

stage_new_simulator() { long soak --duration 8000 --from "$(new_seed)" --seeds 500; }

stage_new_lab() { long lab --from "$(new_seed)" --seeds 8; }

stage_new_redis() { compare_with_redis "$(new_seed)" 20; }

stage_new_etcd() {
  need_etcd
  long etcd --from "$(new_seed)" --seeds 50
}
