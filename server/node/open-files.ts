/**
 * Computes how many client connections the limit on open files allows. The log, the snapshots and
 * the connections to members also need file descriptors: if clients used the last one, the log
 * could not open its next file.
 */
import { readFileSync } from "node:fs";
import { CONNECTIONS_MAX, WATCHES_MAX } from "../platform/limits.ts";
import { spareConnections } from "../platform/places.ts";
import { STRANGERS_MAX } from "../replica/peer/index.ts";

/** The files that a node itself needs: 30 to 45, a few for each snapshot, and unproven peers. */
const OWN_FILES = 48 + STRANGERS_MAX;
/** Connections in both directions, and their replacements. */
const FILES_PER_MEMBER = 8;

/** Without a setting, each port gets this many connections before watches get the files. */
const CONNECTIONS_FIRST = 1_024;
/** The part of the files that connections always leave for watches. */
const WATCHES_PART_MIN = 1 / 64;

export interface Wanted {
  readonly members: number;
  /** The number of ports for clients. */
  readonly ports: number;
  /** The settings; undefined without one. */
  readonly connections: number | undefined;
  readonly watches: number | undefined;
}

export interface Shares {
  /** For each port. */
  readonly connections: number;
  /** Only those of the HTTP port need files of their own. */
  readonly watches: number;
  /** Whether a setting, or what a node usually needs, did not fit. */
  readonly isShort: boolean;
}

/** The ports get equal shares; then come the watches, and then more connections. */
export function shareFiles(openFilesMax: number | undefined, wanted: Wanted): Shares {
  const {
    members,
    ports,
    connections: most = CONNECTIONS_MAX,
    watches: watchesMost = WATCHES_MAX,
  } = wanted;
  if (openFilesMax === undefined)
    return { connections: most, watches: watchesMost, isShort: false };
  const files = openFilesMax - OWN_FILES - members * FILES_PER_MEMBER;
  const filesFor = (each: number): number => ports * (each + spareConnections(each));
  const within = (room: number, eachMax: number): number => {
    let each = Math.max(1, Math.min(eachMax, Math.floor(room / ports)));
    while (each > 1 && filesFor(each) > room) each -= 1;
    return each;
  };
  const first = wanted.connections ?? CONNECTIONS_FIRST;
  const watchesLeast = Math.min(watchesMost, Math.ceil(files * WATCHES_PART_MIN));
  const left = files - filesFor(within(files - watchesLeast, first));
  const watches = Math.max(1, Math.min(watchesMost, left));
  const connections = within(files - watches, most);
  return { connections, watches, isShort: connections < first || watches < watchesMost };
}

/** Returns undefined if the system does not report it. Node.js has raised it as far as possible. */
export function openFilesLimit(): number | undefined {
  try {
    const [, soft] =
      /^Max open files\s+(\d+)/mu.exec(readFileSync("/proc/self/limits", "utf8")) ?? [];
    return soft === undefined ? undefined : Number(soft);
  } catch {
    return undefined;
  }
}
