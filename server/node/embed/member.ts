/** Runs a member of a cluster within a program: its options, its start and its end. */

import { refuseOption, unchecked } from "../../../clients/encoding/option-check.ts";
import { StorageFailedError } from "../../../storage/index.ts";
import { SystemClock } from "../../platform/clock.ts";
import { createLoggerOn, type Logger, wantsColour } from "../../platform/logger.ts";
import type { Close } from "../mode.ts";
import type { Surroundings } from "../node-context.ts";
import { loadServerConfig, type ServerConfig } from "../settings/config.ts";
import { type RunningNode, startNode } from "../start-node.ts";
import { readVersion } from "../version.ts";
import { type Block, watchForBlocks } from "./block-watch.ts";
import type { MemberOptions } from "./member-options.ts";

const LOOK_MS = 10;

/** How a member runs a state machine of the program. */
type OwnMachine = Pick<Surroundings, "serve" | "onListening">;

export class EmbeddedMember {
  readonly clock = new SystemClock();
  readonly config: ServerConfig;
  readonly log: Logger;
  /** Rejects if the node cannot start. */
  readonly server: Promise<RunningNode>;
  readonly #stopWatching: () => void;
  #closing: Promise<void> | undefined;
  #onStorageFailed = (): void => {};
  /** A storage that has failed completes no call, so a stop would wait for it forever. */
  readonly #storageFailed = new Promise<void>((resolve) => {
    this.#onStorageFailed = resolve;
  });

  /** Without `own`, the node replicates the key-value store. */
  constructor(options: MemberOptions, own: OwnMachine = {}) {
    this.config = configOf(options);
    this.log = loggerOf(options);
    this.server = this.#start(options, own);
    this.server.catch((error: Error) => {
      this.log.error({ event: "not-started", error: error.message }, "cannot start");
      this.#stopWatching();
    });
    this.#stopWatching = this.#watchForBlocks();
  }

  /** Resolves once writes can be expected to succeed. */
  async ready(): Promise<void> {
    const { gateway } = await this.server;
    while (!gateway().isReady()) {
      if (this.#closing !== undefined) throw new Error("closed before it was ready");
      await new Promise<void>((next) => void this.clock.after(LOOK_MS, next));
    }
  }

  /** `first` ends the requests from within the program. */
  close(first?: () => Promise<void>): Promise<void> {
    this.#closing ??= this.#end(first);
    return this.#closing;
  }

  /** Undoes a start that fails; otherwise the member would keep its lock and stand for election. */
  async #start(options: MemberOptions, own: OwnMachine): Promise<RunningNode> {
    const closers: Close[] = [];
    let hasFailed = false;
    try {
      return await startNode(this.config, {
        log: this.log,
        version: readVersion(),
        hasClientPort: false,
        ...own,
        closeIfStartFails: (close) => closers.push(close),
        fail: (error) => {
          this.log.error({ event: "failed", error: error.message }, "the node has failed");
          if (options.onFailure === undefined) process.exit(1);
          if (error instanceof StorageFailedError) this.#onStorageFailed();
          // After a lost lock, the next write fails, too.
          if (hasFailed) return;
          hasFailed = true;
          options.onFailure(error);
        },
      });
    } catch (error) {
      for (const close of closers.reverse()) await new Promise<void>(close);
      throw error;
    }
  }

  /** A single member has no other one that could take over. */
  #watchForBlocks(): () => void {
    const { electionTimeoutMs, members } = this.config;
    if (members.length === 1) return () => {};
    const tell = (block: Block): void => {
      const message =
        "this program blocked the event loop for too long; a leader loses its leadership this way";
      this.log.warn({ event: "stall", ...block }, message);
    };
    const failed = ({ message: reason }: Error): void =>
      this.log.warn(
        { event: "block-watch-failed", reason },
        "cannot watch for code that blocks the event loop",
      );
    return watchForBlocks(this.clock, electionTimeoutMs, tell, failed);
  }

  async #end(first: (() => Promise<void>) | undefined): Promise<void> {
    // A failed start was logged, and has left nothing to stop.
    const server = await this.server.catch(() => undefined);
    await first?.();
    this.#stopWatching();
    if (server === undefined) return;
    await Promise.race([new Promise<void>((done) => server.stop(done)), this.#storageFailed]);
    await server.releaseLostLock();
  }
}

const OPTIONS = ["id", "cluster", "data", "settings", "log", "onFailure"];

/** A member that ignored an option could run without its tokens, its cluster or its data. */
export function checkOptions(method: string, options: MemberOptions, own: string): void {
  unchecked([...OPTIONS, own]).check(options, method);
  for (const name of ["cluster", "data"] as const) {
    if (options[name] === undefined && options.settings?.[name] !== undefined)
      refuseOption(method, `settings.${name}`, `give ${name} beside settings`);
  }
}

/** Uses the same rules and messages as a separate node, but ignores its environment variables. */
function configOf({ id, cluster, data, settings }: MemberOptions): ServerConfig {
  const file = JSON.stringify({ ...settings, id, cluster, data });
  return loadServerConfig({
    args: ["--config", "these options"],
    environment: {},
    readFile: () => file,
  });
}

function loggerOf({ id, log }: MemberOptions): Logger {
  if (log === undefined) {
    // Standard output belongs to the program.
    const sink = { write: (line: string) => void process.stderr.write(line) };
    const isTerminal = process.stderr.isTTY;
    const output = { isTerminal, hasColour: wantsColour(isTerminal, process.env) };
    return createLoggerOn(sink, { level: "warn", format: "auto", nodeId: id }, output);
  }
  return {
    debug: () => {},
    info: (fields, message) => log.info(fields, message),
    warn: (fields, message) => log.warn(fields, message),
    error: (fields, message) => log.error(fields, message),
  };
}
