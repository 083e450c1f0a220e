/**
 * The token in --admin-token-file, with which its holder is an admin of a new cluster. The first
 * node that can write records the token's hash, and that each call needs a token from then on. A
 * node with such a file serves no requests before it has read this in its log, because it does not
 * know the rights of clients until then (state-gate.ts).
 *
 * Each token is recorded only once. A revoked one stays revoked, whichever file contains it. If all
 * admin tokens are lost, a new one in the file restores access.
 */
import { readFileSync } from "node:fs";
import type { Clock, Timer } from "../../../raft/index.ts";
import type { SystemReader, SystemWrite } from "../../kv/index.ts";
import type { Logger } from "../../platform/logger.ts";
import type { NodeGateway } from "../gateway.ts";
import { asNode, changeSystem } from "./system-change.ts";
import { hashOf, isToken } from "./token.ts";
import { issue, needsTokens, type TokenRefusal } from "./tokens.ts";

const AGAIN_MS = 100;
const REVOKED_CHECK_MS = 5_000;
const MARKS = "given/";
const FINGERPRINT_DIGITS = 16;
/** Keeps a handshake within the limit for headers. */
const REVOKED_TOLD_MAX = 64;

/** The file is missing or contains no token. `message` is complete. */
class AdminTokenError extends Error {
  override readonly name = "AdminTokenError";
  readonly code = "ADMIN_TOKEN";
}

export function readAdminToken(path: string): string {
  let text: string;
  try {
    text = readFileSync(path, "utf8").trim();
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new AdminTokenError(`cannot read the admin's token (${why}); raft-kv init creates one`);
  }
  if (isToken(text)) return text;
  throw new AdminTokenError(`${path} contains no token; raft-kv init creates a file with one`);
}

/** Returns the name of the record that says that this token was recorded. */
export function markOf(token: string): string {
  return MARKS + hashOf(token);
}

export function fingerprintOf(token: string): string {
  return hashOf(token).slice(0, FINGERPRINT_DIGITS);
}

/** Returns the fingerprints of the newest recorded tokens that are revoked (state-gate.ts). */
export function revokedFileTokens(system: SystemReader): readonly string[] {
  return system
    .list(MARKS)
    .toSorted((one, other) => other.revision - one.revision)
    .map(({ name }) => name.slice(MARKS.length))
    .filter((hash) => system.tokenOf(hash) === undefined)
    .slice(0, REVOKED_TOLD_MAX)
    .map((hash) => hash.slice(0, FINGERPRINT_DIGITS));
}

export class AdminToken {
  readonly #token: string;
  readonly #gateway: NodeGateway;
  readonly #clock: Pick<Clock, "after">;
  readonly #log: Pick<Logger, "info" | "warn">;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(
    token: string,
    gateway: NodeGateway,
    clock: Pick<Clock, "after">,
    log: Pick<Logger, "info" | "warn">,
  ) {
    this.#token = token;
    this.#gateway = gateway;
    this.#clock = clock;
    this.#log = log;
    this.#wait();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #wait(delayMs = AGAIN_MS): void {
    if (this.#isStopped) return;
    this.#timer = this.#clock.after(delayMs, () => this.#look());
  }

  #look(): void {
    if (this.#gateway.reader.system.find(markOf(this.#token)) !== undefined) {
      this.#warnIfRevoked();
      return;
    }
    if (!this.#gateway.isReady()) {
      this.#wait();
      return;
    }
    changeSystem(
      asNode(this.#gateway),
      true,
      (system) => this.#first(system),
      ({ kind }) => {
        if (kind === "changed") {
          const message =
            "the token in --admin-token-file is an admin's: every call needs a token now";
          this.#log.info({ event: "tokens-needed" }, message);
        }
        // Also waits until the record has arrived on this node.
        this.#wait();
      },
    );
  }

  /** A node that has lost its data can check no other token (state-gate.ts). */
  #warnIfRevoked(): void {
    const { system } = this.#gateway.reader;
    if (!this.#gateway.isReady() || system.tokenOf(hashOf(this.#token)) !== undefined) {
      this.#wait(REVOKED_CHECK_MS);
      return;
    }
    const message =
      "the token in --admin-token-file is revoked, so nobody could read this node's diagnostics " +
      "after a loss of its data: restart the node with the file of a valid admin token";
    this.#log.warn({ event: "admin-token-revoked" }, message);
  }

  #first(system: SystemReader): SystemWrite | { readonly refusal: TokenRefusal | "done" } {
    const mark = markOf(this.#token);
    if (system.find(mark) !== undefined) return { refusal: "done" };
    const issued = issue(this.#token, { name: "admin", admin: true }, 0, () => {})(system);
    if ("refusal" in issued) return issued;
    return {
      compares: [...issued.compares, { name: mark, revision: 0 }],
      changes: [...issued.changes, needsTokens(true), { name: mark, value: "true", ttlMs: 0 }],
    };
  }
}
