/**
 * What handshakes show of the processes behind the members: where they run (recent-addresses.ts),
 * and whether there are two for one disk (duplicates.ts).
 *
 * A caller names its process at the beginning of its nonce, and a callee in a proven note of its
 * answer. Older releases do neither, and ignore both. The note also has the callee's recent
 * addresses, so that two restarted members find each other through a third.
 */
import { randomBytes, randomUUID } from "node:crypto";
import * as z from "zod";
import type { Clock } from "../../../../raft/index.ts";
import { parseJson } from "../../../platform/json.ts";
import type { Handshake } from "../security/handshake.ts";
import type { PeerInfo } from "../transport.ts";
import { Duplicates } from "./duplicates.ts";
import { RECENT_MAX, RECENT_MS, RecentAddresses } from "./recent-addresses.ts";

const PROCESS_IN_NONCE = /^[0-9a-f]{16}(?=-)/u;

const noteSchema = z.object({
  process: z.string().max(64),
  addresses: z
    .array(
      z.object({
        name: z.string().max(260),
        ip: z.string().max(64),
        leftMs: z.int().max(RECENT_MS),
      }),
    )
    .max(RECENT_MAX),
});

/** Undefined for a caller of an older release. */
export function processOf({ nonce }: Pick<Handshake, "nonce">): string | undefined {
  return PROCESS_IN_NONCE.exec(nonce)?.[0];
}

export class MemberProcesses {
  readonly addresses: RecentAddresses;
  readonly #own = randomBytes(8).toString("hex");
  /** By id and incarnation. */
  readonly #disks = new Map<string, Duplicates>();
  readonly #duplicated: (id: number) => void;

  /** `duplicated` is called once for each process that is refused from then on. */
  constructor(clock: Pick<Clock, "now">, duplicated: (id: number) => void) {
    this.addresses = new RecentAddresses(clock);
    this.#duplicated = duplicated;
  }

  nonce(): string {
    return `${this.#own}-${randomUUID()}`;
  }

  note(): string {
    return JSON.stringify({ process: this.#own, addresses: this.addresses.all });
  }

  /** Notes a member's proven call from the IP address `source`. Returns false for a duplicate. */
  accepts({ from, fromIncarnation, fromAddress, nonce }: Handshake, source: string): boolean {
    const process = processOf({ nonce });
    if (process !== undefined && !this.#of(from, fromIncarnation).accepts(process)) return false;
    // A port that listens on IPv6 shows IPv4 addresses as mapped ones.
    const ip = source.replace(/^::ffff:(?=\d+\.)/u, "");
    this.addresses.learn({ name: fromAddress, ip, leftMs: RECENT_MS });
    return true;
  }

  answered({ id, incarnation }: PeerInfo, text: string): void {
    const note = noteSchema.safeParse(parseJson(text)).data;
    if (note === undefined) return;
    this.#of(id, incarnation).answered(note.process);
    for (const address of note.addresses) this.addresses.learn(address);
  }

  #of(id: number, incarnation: number): Duplicates {
    const key = `${id}/${incarnation}`;
    const disk = this.#disks.get(key) ?? new Duplicates(() => this.#duplicated(id));
    this.#disks.set(key, disk);
    return disk;
  }
}
