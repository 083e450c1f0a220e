/**
 * The step that founds a cluster of nodes with `--discover`. It keeps no state, so it can be
 * interrupted and repeated, and several can run at once.
 *
 * The order names the disks of all first members, and the cluster id is a hash of them. A disk
 * obeys one order in its life, and the cluster begins only when all its first members have met
 * (members/bootstrap.ts). So two clusters can only begin on wholly different disks, whatever the
 * surveys have shown. A repeated step computes the same order from the same disks, and completes
 * it.
 */
import { createHash } from "node:crypto";
import type { Clock } from "../../../raft/index.ts";
import { isOfCluster } from "../../../storage/index.ts";
import type { Survey, Surveyor } from "./survey.ts";
import type { FoundingOrder, Standing } from "./talk.ts";

const LOOK_MS = 300;
const KEEP_THE_DATA =
  "Start its other members. If their disks are lost for good, make a backup of a remaining one with raft-kv recover, and restore it on empty disks. Only to give up the data, delete it on all nodes";

export interface FoundingWish extends Pick<FoundingOrder, "restore" | "restoreClock" | "attempt"> {
  /** The first members have the ids from 1 to this. */
  readonly nodes: number;
  readonly waitMs: number;
}

export type FoundingOutcome =
  | { readonly kind: "founded" | "exists"; readonly clusterId: string }
  | { readonly kind: "failed"; readonly reason: string };

type Step =
  | Exclude<FoundingOutcome, { readonly kind: "founded" }>
  | { readonly kind: "wait"; readonly reason: string }
  | { readonly kind: "order"; readonly order: FoundingOrder; readonly to: readonly string[] };

interface Parts {
  readonly surveyor: Surveyor;
  readonly clock: Clock;
  /** Called when the reason for waiting has changed. */
  readonly waits: (reason: string) => void;
}

export function foundCluster(
  wish: FoundingWish,
  { surveyor, clock, waits }: Parts,
  done: (outcome: FoundingOutcome) => void,
): void {
  const endsMs = clock.now() + wish.waitMs;
  let hasOrdered = false;
  let told = "";
  const take = (step: Step): void => {
    if (step.kind === "exists" || step.kind === "failed") {
      done(step.kind === "exists" && hasOrdered ? { ...step, kind: "founded" } : step);
      return;
    }
    const reason = step.kind === "wait" ? step.reason : "the first members have no leader yet";
    if (clock.now() >= endsMs) {
      done({ kind: "failed", reason: `the time is up, and ${reason}` });
      return;
    }
    if (reason !== told) waits(reason);
    told = reason;
    if (step.kind === "order") {
      hasOrdered = true;
      // The next survey shows the effect.
      for (const to of step.to) surveyor.ask(to, { kind: "found", order: step.order }, () => {});
    }
    clock.after(LOOK_MS, look);
  };
  const look = (): void => surveyor.survey((survey) => take(nextStep(wish, survey)));
  look();
}

function nextStep(wish: FoundingWish, { nodes, silent }: Survey): Step {
  const { restore, restoreClock, attempt } = wish;
  const mode = restoreClock === "off" ? " with --restore-clock off" : "";
  const source = restore === undefined ? "" : `-${digest(restore + mode).slice(0, 8)}`;
  const running = nodes.find(({ leader }) => leader !== undefined)?.clusterId;
  if (running !== undefined) {
    if (running.includes(source)) return { kind: "exists", clusterId: running };
    const reason = `the cluster ${running} is running, and was not restored from ${restore}${mode}: a restore needs empty disks on all nodes`;
    return { kind: "failed", reason };
  }
  const failed = nodes.find(({ failure }) => failure?.attempt === attempt);
  if (failed !== undefined) {
    return { kind: "failed", reason: `node ${failed.id}: ${failed.failure?.message}` };
  }
  // A silent node may have the data of a cluster.
  if (silent.length > 0) return wait(`not all addresses answer (${silent.join("; ")})`);
  const first = nodes.filter(({ id }) => id <= wish.nodes).toSorted((a, b) => a.id - b.id);
  const founders = first.map(({ id, incarnation, peerAddress, clientAddress }) => {
    return { id, incarnation, peerAddress, clientAddress };
  });
  const clusterId = `${digest(JSON.stringify([founders, source]))}${source}`;
  const bound = nodes.filter((node) => isOfAnother(node.clusterId, clusterId));
  if (bound.length > 0) {
    return wait(
      `the disks of these nodes belong to a cluster without a leader: ${bound.map(({ id }) => id).join(", ")}. ${KEEP_THE_DATA}`,
    );
  }
  const doubt = first.map((node) => doubtOf(node, clusterId)).find((text) => text !== undefined);
  if (doubt !== undefined) return wait(doubt);
  for (let id = 1; id <= wish.nodes; id++) {
    const { length } = first.filter((node) => node.id === id);
    if (length !== 1) return wait(`${length === 0 ? "no" : "more than one"} node has the id ${id}`);
  }
  if (new Set(first.map(({ peerAddress }) => peerAddress)).size < first.length) {
    return { kind: "failed", reason: "two nodes have the same --advertise" };
  }
  const marks = new Set(first.flatMap((node) => node.clusterId ?? []));
  if (marks.size > 1) {
    const reason = `the nodes have read different backups at ${restore}: delete their data, and give all the same one`;
    return { kind: "failed", reason };
  }
  const to = first.filter((node) => node.clusterId === undefined).map(({ address }) => address);
  return { kind: "order", order: { clusterId, founders, restore, restoreClock, attempt }, to };
}

/** The step may have been given fewer addresses than the nodes have. */
function doubtOf({ id, neighbours }: Standing, own: string): string | undefined {
  if (neighbours === null) return `node ${id} has not asked the addresses of its --discover yet`;
  const other = neighbours?.find(
    ({ clusterId }) => clusterId === undefined || isOfAnother(clusterId, own),
  );
  if (other === undefined) return undefined;
  return `node ${id} finds a node of another cluster at ${other.address}, by its own --discover. ${KEEP_THE_DATA}`;
}

function isOfAnother(clusterId: string | undefined, own: string): boolean {
  return clusterId !== undefined && !isOfCluster({ clusterId }, own);
}

function wait(reason: string): Step {
  return { kind: "wait", reason };
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 32);
}
