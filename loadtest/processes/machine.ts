/** Describes the machine of a run, because results of different machines cannot be compared. */
import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { cpus, loadavg, tmpdir, totalmem } from "node:os";
import { join } from "node:path";

const SYNCS = 200;
const BLOCK_BYTES = 4096;

export function machineLine(): string {
  const processors = cpus();
  const memoryGib = Math.round(totalmem() / 2 ** 30);
  return [
    `Node ${process.version}`,
    `${processors.length} cores of ${processors[0]?.model ?? "an unknown processor"}`,
    `${memoryGib} GiB of memory`,
    // The number of processes that competed for the CPU before this run.
    `load average ${(loadavg()[0] ?? 0).toFixed(1)}`,
    `${Math.round(measureSync())} us for a 4 KiB write with fdatasync`,
  ].join(", ");
}

/**
 * Overwrites the same block repeatedly, which measures the disk without the allocation of blocks.
 */
function measureSync(): number {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-sync-"));
  const file = openSync(join(directory, "block"), "w");
  const block = Buffer.alloc(BLOCK_BYTES, 1);
  const times: number[] = [];
  try {
    for (let index = 0; index <= SYNCS; index += 1) {
      const startedAtMs = performance.now();
      writeSync(file, block, 0, BLOCK_BYTES, 0);
      fdatasyncSync(file);
      // The first write allocates the block.
      if (index > 0) times.push((performance.now() - startedAtMs) * 1000);
    }
  } finally {
    closeSync(file);
    rmSync(directory, { recursive: true, force: true });
  }
  return times.toSorted((a, b) => a - b)[Math.floor(SYNCS / 2)] ?? 0;
}
