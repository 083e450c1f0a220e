/** The network between members, as a mode of the node opens it. */

import type { Identity } from "../../storage/index.ts";
import { revokedFileTokens } from "../api/access/admin-token.ts";
import type { Channels } from "../api/resp/index.ts";
import { FEATURE_LEVEL_MAX, type SystemReader } from "../kv/index.ts";
import { formatHostPort } from "../platform/address.ts";
import type { Logger } from "../platform/logger.ts";
import { RESULT_BYTES_MAX } from "../platform/memory.ts";
import type { MembershipView } from "../replica/index.ts";
import {
  HttpNetwork,
  OTHER_SECRET,
  type PeerTokens,
  PeerTransport,
  type SnapshotDestination,
  type TransportEvents,
  type TransportNotice,
} from "../replica/peer/index.ts";
import { PeerSecretError } from "../replica/peer/security/peer-secret.ts";
import type { NodeContext } from "./mode.ts";

const ELSEWHERE =
  "the members have different secrets, because their data directories are not in one folder: " +
  "give all of them the same file with --peer-secret-file";

export interface PeerPortParts extends NodeContext {
  readonly identity: Identity;
  readonly channels: Channels;
  readonly snapshots: SnapshotDestination;
  /** See `PeerInfo`. */
  readonly isUnpacked?: boolean;
  /** For what the handshake says about tokens. */
  readonly system?: () => SystemReader;
}

/** A replica opens its transport itself, because each knows the other. */
export class PeerPort {
  readonly #parts: PeerPortParts;
  readonly #secrets: readonly string[];
  readonly #network: HttpNetwork;
  #transport: PeerTransport | undefined;

  constructor(parts: PeerPortParts) {
    this.#parts = parts;
    this.#secrets = parts.peerSecrets();
    const encryption = parts.config.peerEncryption;
    this.#network = new HttpNetwork(parts.clock, { encryption, secrets: this.#secrets });
  }

  readonly open = (events: TransportEvents, member: MembershipView): PeerTransport => {
    const { config, clock, random, log, identity, snapshots, insight, channels, system } =
      this.#parts;
    const { clusterId, nodeId: id, incarnation } = identity;
    const listenAddress = formatHostPort(config.peerListen);
    const transport = new PeerTransport({
      self: {
        clusterId,
        id,
        incarnation,
        peerAddress: config.own.peer,
        featureLevel: FEATURE_LEVEL_MAX,
        resultBytesMax: RESULT_BYTES_MAX,
        isUnpacked: this.#parts.isUnpacked,
        needsTokens: system && (() => system().needsTokens),
        revokedTokens: system && (() => revokedFileTokens(system())),
        secrets: this.#secrets,
      },
      network: this.#network,
      listenAddress,
      clock,
      random,
      heartbeatMs: config.heartbeatMs,
      events,
      snapshots,
      membership: (caller) => member.checkMember(caller),
      isFresh: () => member.isFresh,
      configurationIndex: () => member.configurationIndex,
      term: () => member.term,
      report: () => insight.reportText(),
      clients: () => JSON.stringify(insight.activity.view()),
      discovery: (question) => this.#parts.discovery?.answer(question) ?? "",
      dialling: (address) => this.#parts.reachability.dialling(address),
      notice: (notice) => {
        logNotice(log, notice);
        if (member.isFresh && this.#isLookedForElsewhere(notice)) {
          this.#parts.fail(new PeerSecretError(ELSEWHERE));
        }
      },
    });
    this.#transport = transport;
    insight.connect(transport);
    if (config.redisListen !== undefined) channels.others.connect(transport.asides);
    return transport;
  };

  readonly peerTokens = (): PeerTokens | undefined => this.#transport?.peerTokens;

  /**
   * Nobody named the secret's file, and a member has another one: its data is in another folder. It
   * cannot prove that, so only a node that has no data yet may end for it.
   */
  #isLookedForElsewhere(notice: TransportNotice): boolean {
    const { isSecretExpectedHere } = this.#parts.config;
    const hasOther = notice.kind === "refused" && notice.reason === OTHER_SECRET;
    return isSecretExpectedHere && this.#secrets.length === 1 && hasOther;
  }

  listen(done: (error: Error | undefined) => void): void {
    const { reachability } = this.#parts;
    const transport = this.#transport;
    if (transport === undefined) throw new Error("the replica opens its transport");
    transport.listen((error) => {
      if (error === undefined) reachability.listening({ network: this.#network, transport });
      done(error);
    });
  }
}

function logNotice(log: Logger, notice: TransportNotice): void {
  if (notice.kind === "receiving") {
    const { from, receivedBytes, fileBytes } = notice;
    log.info(
      { event: "snapshot-progress", from, receivedBytes, fileBytes },
      "receiving a snapshot",
    );
    return;
  }
  if (notice.kind === "link-restored") {
    log.info({ event: "link-restored", peer: notice.id }, "connected to a member that was away");
    return;
  }
  const { kind, id, reason } = notice;
  if (kind === "refused") {
    log.warn({ event: "call-refused", peer: id, reason }, "a member refuses the connection");
  } else if (kind === "link-lost") {
    log.info({ event: "link-lost", peer: id, reason }, "lost the connection to a member");
  } else if (kind === "dial-failed") {
    log.info({ event: "dial-failed", peer: id, reason }, "cannot connect to a member");
  } else if (kind === "duplicate") {
    log.error({ event: "member-duplicated", peer: id, reason }, "refusing a copy of a member");
  } else if (kind === "cannot-vouch") {
    log.warn(
      { event: "vouching-failed", reason },
      "the keep-alive thread failed, so large commands may now cause elections; check the limit on threads, and restart",
    );
  } else {
    log.warn(
      { event: "protocol-error", peer: id, reason },
      "closed a connection that violated the protocol",
    );
  }
}
