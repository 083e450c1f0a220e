/**
 * Runs the modes of a node within one process, one after the other. A node whose log is complete
 * begins as a member, and another one repairs its log first. A survivor only shows what its disk
 * contains. A member that had to give up its state starts again as a member.
 */
import {
  ForeignDirectoryError,
  openStorage,
  type StorageOptions,
  setAside,
  vacateUnused,
} from "../../storage/index.ts";
import type { NodeName } from "../api/http/index.ts";
import type { Admission, Applicant } from "../replica/discovery/talk.ts";
import type { CalledBack, Divergence } from "../replica/index.ts";
import { answerCall } from "./called-back.ts";
import { distrustImage } from "./image-file.ts";
import { type ChosenStore, chooseStore } from "./kept-state.ts";
import type { MemberEnds, Mode, NodeContext } from "./mode.ts";
import { type Opened, openOrSurvey, repair } from "./repair/repair-mode.ts";
import { serveSurvivor } from "./repair/survivor-mode.ts";

export class Modes implements NodeName {
  #context: NodeContext;
  #present: Mode;
  /** The mode in which the stop began. Its pause still counts if another mode follows. */
  #leaving: Mode | undefined;
  #clusterId: string;
  #onEntered: () => void = () => {};
  #isClosing = false;
  #hasReseeded = false;
  /** Set while `startAgain` changes the directory. */
  #changing: Promise<void> | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#present = this.#first(context);
    this.#clusterId = this.#present.gateway.status().clusterId;
  }

  #first(context: NodeContext): Mode {
    if (context.config.survivor) return serveSurvivor(context);
    const store = chooseStore(context);
    const { engines } = store;
    let opened: Opened | undefined;
    try {
      opened = openOwn(context, store);
      if (opened.kind === "whole") return context.serve(context, opened.storage, store, this.#ends);
    } catch (error) {
      // There is no mode that would close the storage and the engines.
      for (const part of [opened?.kind === "whole" ? opened.storage : undefined, engines]) {
        if (part !== undefined) context.closeIfStartFails((done) => part.close(done));
      }
      throw error;
    }
    engines?.close(() => {});
    store.image.removeSync();
    return repair(context, opened.survey, () => this.#serve());
  }

  get present(): Mode {
    return this.#present;
  }

  /** `listener` is called when the node has entered another mode, and so has another state. */
  onEntered(listener: () => void): void {
    this.#onEntered = listener;
  }

  /** The id of the cluster, which every answer contains. */
  get clusterId(): string {
    return this.#clusterId;
  }

  get nodeId(): number {
    return this.#context.config.id;
  }

  listen(done: (error: Error | undefined) => void): void {
    this.#present.listen(done);
  }

  leave(done: () => void): void {
    this.#leaving = this.#present;
    this.#present.leave(done);
  }

  get stopPausedMs(): number {
    return this.#leaving?.gateway.replica.stopPausedMs ?? 0;
  }

  /** `spentMs` of the time for the current requests has passed already. */
  close(done: () => void, spentMs = 0): void {
    this.#isClosing = true;
    if (this.#changing === undefined) this.#present.close(done, spentMs);
    else void this.#changing.then(done);
  }

  admit(applicant: Applicant): Admission {
    return this.#present.gateway.replica.admit?.(applicant) ?? "pending";
  }

  /** Ends the present mode, lets `change` work on the closed directory, and serves again. */
  startAgain(change: (context: NodeContext) => Promise<NodeContext>, done: () => void): void {
    this.#changing = new Promise<void>((resolve) => this.#present.close(resolve))
      .then(async () => {
        this.#context = await change(this.#context);
        this.#changing = undefined;
        this.#serve();
        done();
      })
      .catch(this.#context.fail);
  }

  /** Starts the node as a member, with the current data on its disk. */
  #serve(): void {
    if (this.#isClosing) return;
    const store = chooseStore(this.#context);
    const storage = openStorage(optionsWith(store, this.#context));
    // After an exact repair, the files that it replaced are not needed as evidence.
    if (!storage.isRecovering) storage.markWhole(() => {});
    this.#present = this.#context.serve(this.#context, storage, store, this.#ends);
    this.#clusterId = this.#present.gateway.status().clusterId;
    this.#onEntered();
    this.#present.listen((error) => {
      if (error !== undefined) this.#context.fail(error);
      else this.#context.log.info({ event: "serving" }, "serving");
    });
  }

  /**
   * Starts again without data, as a recovering member, but only once. If the state of the same
   * process differs again, the process computes something else than the others, and would disturb
   * them with every further start.
   */
  readonly #diverged = ({ index, term, isKept }: Divergence): void => {
    const { log, storage } = this.#context;
    if (this.#isClosing || isKept === true) return;
    if (this.#hasReseeded) {
      log.error(
        { event: "state-differs", index },
        "the state of this replica differs again since the process started: staying fenced",
      );
      return;
    }
    this.#hasReseeded = true;
    distrustImage(storage.directory);
    setAside(storage, term);
    log.warn(
      { event: "state-set-aside", index },
      "kept the files of the state as evidence; asking the leader for its state",
    );
    this.#serve();
  };

  readonly #calledBack = (call: CalledBack): void => {
    if (this.#isClosing) return;
    this.#context = answerCall(this.#context, call);
    if (call.kind === "recalled" && this.#context.servesOnce) {
      this.#context.fail(new Error("start again: this node must begin without data"));
      return;
    }
    this.#serve();
  };

  readonly #ends: MemberEnds = { diverged: this.#diverged, calledBack: this.#calledBack };
}

/** Lets the start continue from an image, or from the state that the store's engine has saved. */
function optionsWith({ engines, image }: ChosenStore, { storage }: NodeContext): StorageOptions {
  return { ...storage, findKept: () => image.take() ?? engines?.found?.metadata };
}

/**
 * Opens this node's directory. If it was created for another cluster than that of the settings, and
 * nothing was stored in it, it is created again.
 */
function openOwn(context: NodeContext, store: ChosenStore): Opened {
  const { config, storage, log } = context;
  const initial = { members: config.members };
  const options = optionsWith(store, context);
  try {
    return openOrSurvey(options, initial);
  } catch (error) {
    if (!(error instanceof ForeignDirectoryError)) throw error;
    if (!vacateUnused(storage, error.found)) throw error;
    log.warn(
      { event: "cluster-renamed" },
      "the settings name another cluster than the first start did; nothing was stored yet",
    );
    return openOrSurvey(options, initial);
  }
}
