/** Runs command lines on a simulated cluster, in virtual time. */

import { type ClientIo, runClientCommand } from "../cli/cli.ts";
import type { OutputStream } from "../cli/output.ts";
import type { StatusResponse } from "../contract.ts";
import { FakeClock } from "./fake-clock.ts";
import { FakeCluster } from "./fake-cluster.ts";

export interface CommandLine {
  readonly cluster: FakeCluster;
  /**
   * Runs a command line, which is split at spaces. Resolves with the exit code, the output and the
   * error output.
   */
  run(line: string, stdin?: string): Promise<readonly [number, string, string]>;
  /** Does the same for arguments that may contain spaces. */
  type(words: readonly string[], stdin?: string): Promise<readonly [number, string, string]>;
}

/** A node's answer to a request for its status. */
export const STATUS: StatusResponse = {
  nodeId: 1,
  clusterId: "c",
  version: "0.1.0",
  state: "running",
  role: "leader",
  term: 7,
  leaderId: 1,
  leader: "127.0.0.1:8001",
  revision: 42,
  commitIndex: 50,
  lastApplied: 50,
  lastLogIndex: 51,
  snapshotIndex: 0,
  hash: { index: 50, version: 1, value: "0123456789abcdef" },
  clusterTime: 0,
  members: [],
  progress: [],
  storage: { fsyncs: 0, batches: 0, bytesWritten: 0, segments: 1, logBytes: 0, snapshotBytes: 0 },
  uptimeMs: 61_500,
};

/** The defaults are those of a healthy machine, with pipes instead of a terminal. */
export function commandLine(
  io: Partial<Omit<ClientIo, "ports">> = {},
  { clock } = { clock: new FakeClock() },
): CommandLine {
  const cluster = new FakeCluster("127.0.0.1:8001");
  const type: CommandLine["type"] = async (words, stdin = "") => {
    const output = new Collected();
    const complaints = new Collected();
    // The client loads this module, for which the fake clock would not wait.
    await import("../encoding/json-text.ts");
    const code = await clock.settle(
      runClientCommand(words, {
        env: {},
        stdin: (async function* () {
          yield new TextEncoder().encode(stdin);
        })(),
        stdout: output,
        stderr: complaints,
        devEndpoints: () => [],
        run: async () => 0,
        ports: { fetch: cluster.fetch, clock, random: () => 0.5 },
        ...io,
      }),
    );
    return [code, output.text, complaints.text];
  };
  return { cluster, type, run: (line, stdin) => type(line.split(" "), stdin) };
}

export class Collected implements OutputStream {
  readonly isTTY: boolean;
  text = "";

  constructor({ isTTY = false } = {}) {
    this.isTTY = isTTY;
  }

  write(data: string | Uint8Array, done: () => void): void {
    this.text += Buffer.from(data).toString("utf8");
    done();
  }
}

/** Returns a stream on which every write fails, as on a full disk or a closed pipe. */
export function broken(code: string): OutputStream {
  const error = Object.assign(new Error(`${code}: write`), { code });
  return { write: (_data, done) => done(error) };
}
