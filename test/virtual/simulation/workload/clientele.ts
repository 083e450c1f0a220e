/**
 * The clients of a simulation. Some use the client library as users do (library-client.ts). The
 * others talk to the replica directly (bare-client.ts), because only they can misbehave. A separate
 * generator decides which are which, and how often they list keys.
 */

import type { Cluster } from "../cluster.ts";
import { chance, fork, pick } from "../environment/chance.ts";
import { HttpFront } from "../node/http-front.ts";
import { WatchHubs } from "../node/watch-hubs.ts";
import { BareClient, type Habits, type Manners } from "./bare-client.ts";
import { CacheClient } from "./cache-client.ts";
import type { Client } from "./client.ts";
import { EarlyCaller } from "./early-caller.ts";
import { FieldClient } from "./field-client.ts";
import { IndexClient } from "./index-client.ts";
import { LaneClient } from "./lane-client.ts";
import { LargeClient } from "./large-client.ts";
import { LibraryClient } from "./library-client.ts";
import { MassClient } from "./mass-client.ts";
import { Onlooker } from "./onlooker.ts";
import { PipeClient } from "./pipe-client.ts";
import { RedisClient } from "./redis-client.ts";
import { RedisWorker } from "./redis-worker.ts";
import { Rival } from "./rival.ts";
import { ScriptClient } from "./script-client.ts";
import { TokenOffice } from "./token-office.ts";

/** The clients of a seed. */
export interface Clientele {
  /** Whether each client uses the library, in the order of the clients. */
  readonly usesLibrary: readonly boolean[];
  /** The number of clients that only watch keys. */
  readonly onlookers: number;
  /** The number of clients that use the Redis protocol. */
  readonly redisClients: number;
  /** The number of clients that work off a stream over the Redis protocol. */
  readonly redisWorkers: number;
  /** The number of clients that compete for the same lock. */
  readonly rivals: number;
  /** The requests of the bare clients. */
  readonly habits: Habits;
  /** Whether each client needs a token, which may be revoked. In that case all are bare clients. */
  readonly usesTokens: boolean;
  /** Whether a further client fills a quota that evicts. */
  readonly hasCache?: boolean;
  /** Whether a further client asks the nodes that have no state. */
  readonly hasEarlyCaller?: boolean;
  /** The number of clients that run scripts. A cluster with long commands has one more. */
  readonly scriptClients?: number;
  /** Whether a further client lets fields expire with the commands of Redis. */
  readonly hasFieldClient?: boolean;
  /** Whether a further client lets more expire at once than an entry removes. */
  readonly hasMassClient?: boolean;
  /** Whether a further client uses a queue with groups and limits. */
  readonly hasLaneClient?: boolean;
  /** Whether a further client declares, fills and queries indexes. */
  readonly hasIndexClient?: boolean;
}

/** About every second seed has one such client. More of them would make runs noticeably slower. */
const LIBRARY_CHANCE = 1 / 6;
const TOKENS_CHANCE = 0.15;
const CACHE_CHANCE = 0.12;
const FIELD_CLIENT_CHANCE = 0.4;
const MASS_CLIENT_CHANCE = 0.1;
const LANE_CLIENT_CHANCE = 0.25;
const INDEX_CLIENT_CHANCE = 0.4;
const LARGE_CLIENTS = 2;
/** On average values are half as long, so that 2,000 of them make a snapshot of five chunks. */
const PIPED_BYTES_MAX = 1024;

export function drawClientele(seed: number, clients: number): Clientele {
  const random = fork(seed, "clientele");
  const store = fork(seed, "store clients");
  const contention = fork(seed, "rivals");
  const usesTokens = chance(fork(seed, "tokens"), TOKENS_CHANCE);
  const hasMassClient = !usesTokens && chance(fork(seed, "mass client"), MASS_CLIENT_CHANCE);
  return {
    usesTokens,
    hasCache: !usesTokens && chance(fork(seed, "cache"), CACHE_CHANCE),
    hasEarlyCaller: !usesTokens,
    hasFieldClient: !usesTokens && chance(fork(seed, "field client"), FIELD_CLIENT_CHANCE),
    hasMassClient,
    // With indexes, so many due keys would defer commands, which the specification does not expect.
    hasIndexClient:
      !usesTokens && !hasMassClient && chance(fork(seed, "index client"), INDEX_CLIENT_CHANCE),
    hasLaneClient: !usesTokens && chance(fork(seed, "lane client"), LANE_CLIENT_CHANCE),
    habits: {
      lists: pick(random, [0, 0.1, 0.3]),
      store: pick(store, [0.2, 0.4, 0.6, 0.8]),
      collections: pick(fork(seed, "collections"), [0, 0.1, 0.3, 0.6]),
      fields: pick(fork(seed, "fields"), [0, 0, 0.15, 0.4]),
    },
    usesLibrary: Array.from(
      { length: clients },
      () => chance(random, LIBRARY_CHANCE) && !usesTokens,
    ),
    onlookers: pick(store, [1, 1, 3]),
    redisClients: usesTokens ? 0 : pick(fork(seed, "redis clients"), [0, 0, 1, 3]),
    redisWorkers: usesTokens ? 0 : pick(fork(seed, "redis workers"), [0, 0, 2, 4]),
    scriptClients: pick(fork(seed, "script clients"), [0, 0, 1, 2]),
    rivals: pick(contention, [0, 0, 3]),
  };
}

/** Returns bare clients only, which neither list keys nor use transactions. */
export function plainClientele(clients: number): Clientele {
  return {
    usesTokens: false,
    habits: { lists: 0, store: 0, collections: 0 },
    usesLibrary: Array.from({ length: clients }, () => false),
    onlookers: 0,
    redisClients: 0,
    redisWorkers: 0,
    rivals: 0,
  };
}

export function createClients(
  cluster: Cluster,
  manners: Manners,
  clientele: Clientele,
): readonly Client[] {
  const { usesLibrary, habits, onlookers, redisClients, redisWorkers, rivals, usesTokens } =
    clientele;
  const front = new HttpFront(cluster);
  cluster.usesTokens = usesTokens;
  const pipedKeys = usesTokens ? 0 : cluster.shape.pipedKeys;
  const pipeId = usesLibrary.length + 1;
  const pipes =
    pipedKeys === 0 ? [] : [new PipeClient(pipeId, cluster, pipedKeys, PIPED_BYTES_MAX)];
  const others = usesLibrary.map((isUser, at): Client => {
    const id = at + 1;
    return isUser
      ? new LibraryClient(id, cluster, front)
      : new BareClient(id, cluster, manners, habits);
  });
  const hubs = new WatchHubs();
  const watching = Array.from(
    { length: onlookers },
    (_, at) => new Onlooker(pipeId + 1 + at, cluster, hubs),
  );
  const firstId = pipeId + 1 + onlookers;
  const redis = Array.from(
    { length: redisClients },
    (_, at) => new RedisClient(firstId + at, cluster),
  );
  const contenders = Array.from(
    { length: rivals },
    (_, at) => new Rival(firstId + redisClients + at, cluster),
  );
  const workers = Array.from(
    { length: redisWorkers },
    (_, at) => new RedisWorker(firstId + redisClients + rivals + 1 + at, cluster),
  );
  const writers = [...others, ...contenders].map(({ id }) => id);
  const officeId = firstId + redisClients + rivals;
  const offices = usesTokens ? [new TokenOffice(officeId, cluster, writers)] : [];
  const large = Array.from(
    { length: usesTokens || cluster.shape.long === undefined ? 0 : LARGE_CLIENTS },
    (_, at) => new LargeClient(officeId + 1 + redisWorkers + at, cluster),
  );
  const cacheId = officeId + 1 + redisWorkers + LARGE_CLIENTS;
  const caches = clientele.hasCache === true ? [new CacheClient(cacheId, cluster)] : [];
  const scripts = scriptClientsOf(cacheId + 1, cluster, clientele);
  const earlyId = cacheId + 1 + scripts.length;
  const early = clientele.hasEarlyCaller === true ? [new EarlyCaller(earlyId, cluster, front)] : [];
  const fields = clientele.hasFieldClient === true ? [new FieldClient(earlyId + 1, cluster)] : [];
  const mass = clientele.hasMassClient === true ? [new MassClient(earlyId + 2, cluster)] : [];
  const lanes = clientele.hasLaneClient === true ? [new LaneClient(earlyId + 3, cluster)] : [];
  // The library parses JSON, so the judges of its lists would not see the items' bytes.
  const database = usesLibrary.includes(true) ? 5 : 0;
  const indexes =
    clientele.hasIndexClient === true
      ? [new IndexClient(earlyId + 4, cluster, front, database)]
      : [];
  const special = [redis, contenders, offices, workers, large, caches, scripts, early].flat();
  return [others, pipes, watching, special, fields, mass, lanes, indexes].flat();
}

function scriptClientsOf(
  firstId: number,
  cluster: Cluster,
  { scriptClients, usesTokens }: Clientele,
): readonly Client[] {
  if (scriptClients === undefined || usesTokens) return [];
  const length = scriptClients + (cluster.shape.long === undefined ? 0 : 1);
  return Array.from({ length }, (_, at) => new ScriptClient(firstId + at, cluster));
}
