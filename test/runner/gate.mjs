/**
 * The end-to-end and heavy tests that the gate runs. All others of these two kinds, except
 * for `ONLY_AT_NIGHT`, are the extended tests, which run for each pull request, before a release
 * and every night. The gate takes about 17 minutes on two slow cores, so look at durations.json
 * before you add a file.
 */
export const IN_GATE = [
  // The core and the simulator.
  "raft/simulation.heavy.test.ts",
  "test/judges/trace/trace.heavy.test.ts",
  "test/virtual/simulation/simulation.heavy.test.ts",

  // The stores and the journal.
  "server/kv/1-store/engine-store/engine-store.heavy.test.ts",
  "server/kv/1-store/memory/memory-store.heavy.test.ts",
  "server/kv/1-store/packed/packed-store.heavy.test.ts",
  "server/node/backup/journal.heavy.test.ts",

  // The data of all releases, and the programs and types of the last one.
  "test/releases/declarations.e2e.test.ts",
  "test/releases/hashes.e2e.test.ts",
  "test/releases/manual.e2e.test.ts",
  "test/releases/releases.e2e.test.ts",

  // Real nodes that are killed, frozen, replaced, full or damaged.
  "test/real/e2e/cluster.e2e.test.ts",
  "test/real/e2e/disk-full.e2e.test.ts",
  "test/real/e2e/faults.e2e.test.ts",
  "test/real/e2e/flushes.e2e.test.ts",
  "test/real/e2e/lost-disks.e2e.test.ts",
  "test/real/e2e/members.e2e.test.ts",
  "test/real/e2e/repair.e2e.test.ts",
  "test/real/e2e/reseed.e2e.test.ts",

  // What each caller may do at each port.
  "test/real/e2e/directory-lock.e2e.test.ts",
  "test/real/e2e/doors.e2e.test.ts",
  "test/real/e2e/tokens.e2e.test.ts",

  // The keys for backups in a bucket, a restore, and the clock that counts its outage.
  "test/real/e2e/object-keys.e2e.test.ts",
  "test/real/e2e/wall-clock.e2e.test.ts",

  // Real clients: curl, the command line, a Redis library, etcdctl and a browser.
  "test/real/e2e/readme.e2e.test.ts",
  "test/real/e2e/command-line.e2e.test.ts",
  "test/real/e2e/redis-failover.e2e.test.ts",
  "test/real/e2e/etcd-page.e2e.test.ts",
  "test/real/e2e/dashboard.e2e.test.ts",

  // An effect of each option and each setting on real nodes.
  "test/real/options/options.e2e.test.ts",
  "test/real/options/wiring/process.e2e.test.ts",
];

/**
 * The slow tests that no pull request or release waits for. Run one by hand if you change its area.
 * The only check of data safety or compatibility never belongs here.
 */
export const ONLY_AT_NIGHT = [
  // More runs in virtual time, beside the gate's simulator.
  "test/virtual/lab/lab.heavy.test.ts",
  "test/virtual/simulation/regressions.heavy.test.ts",

  // Shorter forms of the gate's stages `chaos` and `kill`.
  "test/real/e2e/chaos.heavy.e2e.test.ts",
  "test/real/e2e/kill.e2e.test.ts",

  // Each protocol in each stage of a node's life, and the number of function calls.
  "test/real/e2e/stages.e2e.test.ts",
  "test/counts/counts.heavy.test.ts",

  // Tests of the checkers, which the gate uses: each must find what is planted for it.
  "test/judges/linearizability/random-history.heavy.test.ts",
  "test/meta/planted/planted.heavy.test.ts",
  "test/virtual/simulation/checks/growth.heavy.test.ts",
  "test/virtual/simulation/workload/clientele.heavy.test.ts",
];
