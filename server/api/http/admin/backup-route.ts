/**
 * `GET /v1/backup`: the whole state of one revision as a file (kv/snapshot/archive.ts). The state
 * is pinned, without a copy, and sent in pieces as fast as the client reads them.
 *
 * - While others write, a backup takes a twentieth of a leader's time, and a tenth of a follower's.
 * - It is abandoned after an hour, or if the history that it needs exceeds its limit.
 */
import type { Clock } from "../../../../raft/index.ts";
import {
  ARCHIVE_TYPE,
  archiveOf,
  decodeSummary,
  describeArchive,
  type HeldState,
  type KvReader,
} from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { parseRead, READ_PARAMETERS, runRead } from "../keys/read.ts";
import { parseQuery } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answer, type Answering, readHeaders, type Used } from "../response/answer.ts";
import { forbidden, refuse } from "../response/error-response.ts";
import type { LargeAnswers } from "../response/large-answers.ts";
import { RequestRefusal } from "../response/refusal.ts";

export interface BackupDeps {
  readonly gateway: Gateway;
  readonly clock: Clock;
  readonly answers: LargeAnswers;
  /** The version of this software. */
  readonly version: string;
}

const PARAMETERS: ReadonlySet<string> = new Set(READ_PARAMETERS);
/**
 * The pause after each piece depends on the time to create it. Sending takes about half as long.
 */
const PAUSES_OF_LEADER = 30;
const PAUSES = 15;
const HELD_MS_MAX = 60 * 60 * 1000;

export function backup(deps: BackupDeps, request: RequestView): Answering {
  const query = parseQuery(request.target, PARAMETERS);
  if (query instanceof RequestRefusal) return refuse(request, query);
  const read = parseRead(query);
  if (read instanceof RequestRefusal) return refuse(request, read);
  // A backup contains all data, including the hashes of tokens, so only admins may make it.
  const missing = deps.gateway.guard?.missing("admin");
  if (missing !== undefined) return forbidden(missing);
  return runRead(deps.gateway, read, (reader, used) => answer(deps, request, reader, used));
}

function answer(
  { gateway, clock, answers, version }: BackupDeps,
  request: RequestView,
  reader: KvReader,
  used: Used,
): Answer {
  let held: HeldState | undefined;
  const timer = clock.after(HELD_MS_MAX, () => held?.giveUp("the backup took more than an hour"));
  const { clusterId: cluster, nodeId: node, lastApplied: index } = gateway.status();
  let revisionBefore = reader.revision;
  const place = answers.begin(request, "backup", 0, {
    ended: () => {
      timer.cancel();
      held?.release();
    },
    pauseMs: (tookMs) => {
      const now = gateway.reader.revision;
      const isQuiet = now === revisionBefore;
      revisionBefore = now;
      if (isQuiet) return 0;
      return tookMs * (gateway.leader()?.id === node ? PAUSES_OF_LEADER : PAUSES);
    },
  });
  if (place instanceof RequestRefusal) {
    timer.cancel();
    return refuse(request, place);
  }
  held = reader.capture();
  const { revision, hash, featureLevel, clusterTime } = decodeSummary(held.summary);
  const time = isoTime(gateway.clocks.wallTimeMs);
  const description = describeArchive({
    ...{ cluster, node, revision, time, hash, keys: reader.withCollections.keyCount, featureLevel },
    ...{ clusterTime, index, software: version, consistency: used },
  });
  const headers = {
    ...readHeaders(revision, used),
    "Content-Type": ARCHIVE_TYPE,
    "Content-Disposition": `attachment; filename="raft-kv-${revision}.backup"`,
  };
  return place.send(headers, archiveOf(held, description));
}

function isoTime(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
