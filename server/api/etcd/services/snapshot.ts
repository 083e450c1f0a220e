/**
 * Snapshot: what `etcdctl snapshot save` asks for. The file is a backup of this store, which ends
 * as clients of etcd demand (`withChecksum`). Each piece is created when the client can take it.
 */

import type { Clock } from "../../../../raft/index.ts";
import { withChecksum } from "../../../kv/index.ts";
import type { Logger } from "../../../platform/logger.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { BACKUPS_MAX, type Backup, beginBackup } from "../../backup.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { Identity } from "../identity.ts";
import type { Inlet, Outlet, StreamMethod } from "../method.ts";
import { CODES, OK, PERMISSION_DENIED, Status, statusOfRefusal } from "../status.ts";
import type { Visitor } from "../visitors.ts";
import { SNAPSHOT_RESPONSE } from "../wire/cluster-messages.ts";
import type { Form } from "../wire/form.ts";

export interface SnapshotParts {
  readonly identity: Identity;
  readonly clock: Pick<Clock, "after" | "now">;
  readonly work: Pick<SlicedWork, "add">;
  readonly logger: Pick<Logger, "info">;
  /** The version of this software. */
  readonly version: string;
}

const BUSY = new Status(
  CODES.resourceExhausted,
  "raft-kv: this node is making the maximum number of backups; ask another node",
);

function givenUp(backup: Backup): Status {
  return new Status(
    CODES.deadlineExceeded,
    `raft-kv: the backup took too long; ${backup.failure()}`,
  );
}

export function snapshotMethod(parts: SnapshotParts): StreamMethod {
  const underWay = new Set<Backup>();
  return {
    kind: "stream",
    open: (visitor, form, outlet) => new Sending({ ...parts, underWay, visitor, form, outlet }),
  };
}

interface Call extends SnapshotParts {
  readonly underWay: Set<Backup>;
  readonly visitor: Visitor;
  readonly form: Form;
  readonly outlet: Outlet;
}

class Sending implements Inlet {
  readonly #call: Call;
  #backup: Backup | undefined;
  #isClosed = false;
  /** Continues when the client has read enough. */
  #resume: (() => void) | undefined;

  constructor(call: Call) {
    this.#call = call;
  }

  /** The request has no fields. */
  receive(): void {}

  finished(): void {
    const { visitor, outlet, underWay, logger } = this.#call;
    const { gateway } = visitor;
    if (gateway.guard?.missing("backup") !== undefined) {
      outlet.end(PERMISSION_DENIED);
      return;
    }
    gateway.read(READ_OF_NO_KEYS, (outcome) => {
      if (this.#isClosed) return;
      if (outcome.kind === "refused") return outlet.end(statusOfRefusal(outcome.reason));
      if (underWay.size >= BACKUPS_MAX) return outlet.end(BUSY);
      const backup = beginBackup({ ...this.#call, gateway }, gateway.reader, outcome.used);
      logger.info(
        { event: "snapshot-saved", principal: visitor.name },
        "a client of etcd saves a snapshot",
      );
      this.#backup = backup;
      underWay.add(backup);
      this.#sendNext(backup, withChecksum(backup.pieces));
    });
  }

  drained(): void {
    const resume = this.#resume;
    this.#resume = undefined;
    resume?.();
  }

  closed(): void {
    this.#isClosed = true;
    if (this.#backup === undefined) return;
    this.#call.underWay.delete(this.#backup);
    this.#backup.release();
  }

  #sendNext(backup: Backup, pieces: Backup["pieces"]): void {
    const { identity, work, form, outlet } = this.#call;
    backup.pace.schedule(work, () => {
      if (this.#isClosed) return;
      const { done, value } = pieces.next();
      if (done === true) return outlet.end(value === "cut" ? givenUp(backup) : OK);
      const piece = { header: identity.header(backup.revision), blob: value.toString("latin1") };
      const next = (): void => this.#sendNext(backup, pieces);
      if (outlet.send(form.encode(SNAPSHOT_RESPONSE, piece))) next();
      else this.#resume = next;
    });
  }
}
