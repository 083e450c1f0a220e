/**
 * A file of `etcdctl snapshot save` (3.4 to 3.7) as a backup: a database of bbolt, then its
 * SHA-256.
 *
 *     bucket key      revision 8 | "_" | step 8 | "t" for a deletion      a KeyValue
 *     bucket lease    id 8                                                its id and seconds
 *     bucket meta     the revisions up to which etcd has compacted
 *
 * - Keys keep their revisions, versions and leases. Leases get their whole time again, as in an
 *   etcd that was restored. Earlier versions are left out, since a restore ends all history.
 * - The state depends on the file alone, so all first members begin with the same one.
 * - The event loop gets a turn after each small step, because a node answers its probes meanwhile.
 */
import { createHash } from "node:crypto";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { MalformedError } from "../../../../storage/index.ts";
import { ETCD_LIMITS } from "../../../api/etcd/limits.ts";
import { KEY_VALUE } from "../../../api/etcd/wire/kv-messages.ts";
import { id, int, message } from "../../../api/etcd/wire/message.ts";
import { decodeProtobuf } from "../../../api/etcd/wire/protobuf.ts";
import { WireError } from "../../../api/etcd/wire/wire-error.ts";
import type { LoadedStore } from "../../../kv/1-store/records/record-store.ts";
import {
  type Archive,
  describeArchive,
  markOf,
  SUM_BYTES,
} from "../../../kv/5-machine/snapshot/archive.ts";
import {
  type ByteString,
  encodeLease,
  FEATURE_LEVEL_MAX,
  type Int64,
  type KvStateMachine,
  rangeOf,
  typeOfBytes,
} from "../../../kv/index.ts";
import { SystemClock } from "../../../platform/clock.ts";
import { BUDGET_CEILING } from "../../../platform/limits.ts";
import { BoltFile, type Bytes } from "./bolt-file.ts";

const LEASE = message({ id: id(1), seconds: int(2) });
const REVISION_BYTES = 17;
/** The largest value that any setting allows. A lower limit only refuses new values. */
const VALUE_BYTES_MAX = BUDGET_CEILING.bytesMax;
/** etcd raises a shorter time of a lease to this. */
const LEASE_SECONDS_MIN = 2;
const BYTES_PER_STEP = 1024 * 1024;
const CHANGES_PER_STEP = 1_000;
const NAMED_MAX = 10;
const SHOWN_CHARACTERS = 100;
/** Where the log begins. Its time is any fixed one that leaves room for idle times before it. */
const FOUNDING = { group: 0, index: 1, term: 0, time: 1_700_000_000_000 } as const;

export interface EtcdSnapshot extends Archive {
  /** The etcd asked its clients for a user. Users and roles are not restored. */
  readonly hadUsers: boolean;
}

/** Returns the mark of a snapshot without checking the file. */
export function markOfEtcdSnapshot(file: string): Promise<string> {
  return withFile(file, async (bytes) => markOf(sumIn(bytes)));
}

/** Checks a whole snapshot, and loads it into a new machine whose store is `records`. */
export function loadEtcdSnapshot(
  file: string,
  machine: KvStateMachine,
  records: LoadedStore,
): Promise<EtcdSnapshot> {
  return withFile(file, async (bytes, savedAt) => {
    const database = new BoltFile(await checked(bytes));
    if (!database.has("key")) throw new MalformedError("its database has no keys of etcd");
    machine.apply([{ ...FOUNDING, type: "feature-level", level: FEATURE_LEVEL_MAX }], () => {});
    const leases = await loadLeases(database, machine);
    const revision = Math.max(await loadKeys(database, leases, records), compactedIn(database));
    machine.leap(revision);
    const { hash, featureLevel, reader } = machine;
    const description = describeArchive({
      cluster: "etcd",
      node: 0,
      software: "etcd",
      consistency: "stale",
      revision,
      time: savedAt.toISOString(),
      hash,
      keys: reader.keyCount,
      featureLevel,
      clusterTime: FOUNDING.time,
      index: FOUNDING.index,
    });
    const hadUsers = valueIn(database, "auth", "authEnabled")?.[0] === 1;
    return { ...description, mark: markOf(sumIn(bytes)), hadUsers };
  });
}

async function withFile<Result>(
  file: string,
  use: (bytes: Bytes, savedAt: Date) => Promise<Result>,
): Promise<Result> {
  const descriptor = openSync(file, "r");
  const read = (at: number, length: number): Buffer => {
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(descriptor, bytes, 0, length, at) === length) return bytes;
    throw new MalformedError("the file ends too early");
  };
  try {
    const { size, mtime } = fstatSync(descriptor);
    return await use({ size, read }, mtime);
  } catch (error) {
    if (!(error instanceof MalformedError || error instanceof WireError)) throw error;
    throw new Error(`${file} cannot be restored as a snapshot of etcd: ${error.message}`);
  } finally {
    closeSync(descriptor);
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => new SystemClock().soon(resolve));
}

function sumIn({ size, read }: Bytes): Buffer {
  if (size % 512 === SUM_BYTES) return read(size - SUM_BYTES, SUM_BYTES);
  throw new MalformedError(
    "it has no checksum, so it is incomplete or was copied from a data directory; " +
      "use a file of etcdctl snapshot save",
  );
}

/** Returns the database, if it has the checksum that follows it. */
async function checked(bytes: Bytes): Promise<Bytes> {
  const sum = sumIn(bytes);
  const size = bytes.size - SUM_BYTES;
  const hash = createHash("sha256");
  for (let at = 0; at < size; at += BYTES_PER_STEP) {
    hash.update(bytes.read(at, Math.min(BYTES_PER_STEP, size - at)));
    await nextTurn();
  }
  if (!hash.digest().equals(sum)) throw new MalformedError("it is damaged: its checksum is wrong");
  return { size, read: bytes.read };
}

async function loadLeases(
  database: BoltFile,
  machine: KvStateMachine,
): Promise<ReadonlySet<Int64>> {
  const leases = new Set<Int64>();
  for (const [, value] of database.entries("lease")) {
    const { id: lease, seconds } = decodeProtobuf(LEASE, value);
    const ttlMs = Math.max(seconds, LEASE_SECONDS_MIN) * 1_000;
    const name = `lease ${lease.toString(16)}`;
    if (lease <= 0)
      throw new MalformedError(`${name} has a negative id; revoke it, and save again`);
    const data = encodeLease({ kind: "grant", lease, ttlMs });
    machine.apply([{ ...FOUNDING, type: "command", data }], (_entry, _ordinal, result) => {
      if (result.kind === "lease") return;
      throw new MalformedError(`${name} is one too many: raft-kv holds ${machine.leaseCount}`);
    });
    leases.add(lease);
    if (leases.size % CHANGES_PER_STEP === 0) await nextTurn();
  }
  return leases;
}

/** Repeats all changes in their order. Returns the revision of the last one. */
async function loadKeys(
  database: BoltFile,
  leases: ReadonlySet<Int64>,
  records: LoadedStore,
): Promise<number> {
  const tooLarge = new Set<ByteString>();
  let last = 1;
  const repeat = (place: Buffer, stored: Buffer): void => {
    const revision = revisionIn(place);
    if (revision < last) throw new MalformedError("its revisions are not in order");
    last = revision;
    const { key, value, version, lease, create_revision } = decodeProtobuf(KEY_VALUE, stored);
    const isDeletion = place.length > REVISION_BYTES;
    const fits = key.length <= ETCD_LIMITS.keyBytesMax && value.length <= VALUE_BYTES_MAX;
    if (fits || isDeletion) tooLarge.delete(key);
    else tooLarge.add(key);
    if (!fits) return;
    if (!isDeletion) {
      records.replay(rangeOf(key), rangeOf(value), {
        type: typeOfBytes(value),
        revision,
        createRevision: create_revision,
        version,
        // In etcd, too, a key does not end if its lease is missing.
        lease: leases.has(lease) ? lease : 0,
        expiresAt: 0,
        time: 0,
        principal: 0,
      });
    } else if (records.find(rangeOf(key)) !== undefined) records.remove(rangeOf(key), revision);
  };
  const changes = database.entries("key");
  for (let isOver = false; !isOver; ) {
    records.batch(() => {
      for (
        let count = 0, bytes = 0;
        count < CHANGES_PER_STEP && bytes < BYTES_PER_STEP;
        count += 1
      ) {
        const next = changes.next();
        isOver = next.done === true;
        if (next.done === true) break;
        const [place, stored] = next.value;
        repeat(place, stored);
        bytes += stored.length;
      }
      // The last revision may have more changes.
      records.compact(Math.max(records.compactedRevision, records.revision - 1));
      records.trim(2 * CHANGES_PER_STEP);
    });
    await nextTurn();
  }
  if (tooLarge.size > 0) throw new MalformedError(aboutTooLarge([...tooLarge]));
  return last;
}

function aboutTooLarge(keys: readonly ByteString[]): string {
  const { keyBytesMax } = ETCD_LIMITS;
  const names = keys
    .slice(0, NAMED_MAX)
    .map((key) => JSON.stringify(key.slice(0, SHOWN_CHARACTERS)));
  const more = keys.length > NAMED_MAX ? ` and ${keys.length - NAMED_MAX} more` : "";
  return (
    `a key has at most ${keyBytesMax} bytes here, and a value ${VALUE_BYTES_MAX}; ` +
    `delete ${names.join(", ")}${more} in etcd, and save again`
  );
}

/** If the last changes were deletions, a compaction has left no other trace of their revisions. */
function compactedIn(database: BoltFile): number {
  const found = ["finishedCompactRev", "scheduledCompactRev"].map((name) => {
    const place = valueIn(database, "meta", name);
    return place === undefined ? 0 : revisionIn(place);
  });
  return Math.max(...found);
}

function revisionIn(place: Buffer): number {
  const revision = place.length < REVISION_BYTES ? -1 : Number(place.readBigInt64BE());
  if (revision < 0 || revision >= 2 ** 47) throw new MalformedError("a revision is out of range");
  return revision;
}

function valueIn(database: BoltFile, bucket: string, name: string): Buffer | undefined {
  return [...database.entries(bucket)].find(([key]) => key.toString("latin1") === name)?.[1];
}
