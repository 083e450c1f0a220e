/**
 * Assembles a replica, for a node and for every test harness. The caller gives the state machine,
 * the settings and the ports. The rules that follow from them are derived only here, so that no
 * harness tests a replica that lacks one.
 */
import { changesAccess } from "../api/access/state-gate.ts";
import { ScriptHost, type ScriptHostParts } from "../api/resp/scripts/script-host.ts";
import {
  type ByteString,
  type Clocks,
  DryRunRules,
  isRenewal,
  isSupportedCommand,
  type KvReader,
  type KvResult,
  type KvStateMachine,
  LongRules,
  mayHaveDates,
  StateQuota,
  withTtls,
} from "../kv/index.ts";
import { type CallRunner, type Quota, Replica, type ReplicaOptions } from "../replica/index.ts";

type Rule =
  | "acceptsCommand"
  | "isRenewal"
  | "changesAccess"
  | "dateRules"
  | "quota"
  | "dryRuns"
  | "longRules"
  | "eviction"
  | "calls"
  | "wallClockRules";
type Rules = Pick<ReplicaOptions<KvResult>, Rule>;
export type ReplicaParts = Omit<ReplicaOptions<KvResult>, Rule>;

export interface KvParts {
  /** The replica's state machine, without the wrapper that a test may have put around it. */
  readonly store: KvStateMachine;
  readonly stateBytesMax: number;
  readonly scripts: Omit<ScriptHostParts, "reader" | "mustWait" | "clocks">;
  /** Lets a test watch the calls, or add virtual time to them. */
  readonly wrapCalls?: (newHost: () => ScriptHost) => CallRunner<KvResult>;
  /** Lets a test treat small commands as large ones. */
  readonly newLongRules?: ((reader: KvReader, isOnDisk: boolean) => LongRules) | undefined;
}

export interface AssembledReplica {
  readonly replica: Replica<KvResult>;
  readonly clocks: Clocks;
  readonly quota: Quota | undefined;
}

/** `kv` is undefined for the state machine of another program, whose commands have no rules. */
export function assembleReplica(options: ReplicaParts, kv: KvParts | undefined): AssembledReplica {
  const clocks: Clocks = {
    get clusterTime() {
      return replica.clusterTime;
    },
    get wallTimeMs() {
      return replica.wallTimeMs;
    },
  };
  const isOnDisk = options.checkpointer !== undefined;
  const rules: Rules = kv ? rulesOf(kv, clocks, isOnDisk) : { acceptsCommand: () => true };
  const replica: Replica<KvResult> = new Replica({ ...options, ...rules });
  if (kv !== undefined) kv.store.peers = replica;
  return { replica, clocks, quota: rules.quota };
}

function rulesOf(kv: KvParts, clocks: Clocks, isOnDisk: boolean): Required<Rules> {
  const { store, stateBytesMax, scripts, wrapCalls, newLongRules } = kv;
  const { reader, evictor } = store;
  const quota = new StateQuota(store, stateBytesMax);
  const mustWait = (prefixes: readonly ByteString[], bytes: number, isShared: boolean): boolean => {
    if (bytes > 0 && quota.isOverdrawn) return true;
    const isCrowded = isShared ? !quota.hasRoomFor(bytes) : quota.isCrowded;
    return evictor.isBehindIn(prefixes, isCrowded);
  };
  const newHost = (): ScriptHost => new ScriptHost({ ...scripts, reader, mustWait, clocks });
  return {
    acceptsCommand: isSupportedCommand,
    isRenewal,
    changesAccess,
    dateRules: { mayHaveDates, withTtls },
    quota,
    dryRuns: new DryRunRules(reader, clocks),
    longRules: newLongRules?.(reader, isOnDisk) ?? new LongRules(reader, isOnDisk),
    eviction: evictor,
    wallClockRules: store.wallClock,
    calls: wrapCalls?.(newHost) ?? newHost(),
  };
}
