/**
 * Writes only over what the user saw. Every form and button writes through `useWrite`. A change
 * names the state that the user saw, and the node checks that state with the write. If the state is
 * another by then, the page shows the present one, and writes nothing until the user chooses. It
 * also asks before each try that would do a harm that the user has not accepted.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { isRefused, type Refused, unreachable } from "./api.ts";
import { type Labels, labelled } from "./labels.ts";
import { Once, type Unanswered } from "./once.ts";
import { type Conflict, conflictView, type Harm, harmView, refusalView } from "./outcome.ts";
import { refresh } from "./reading.ts";

/** How often a write is repeated after changes that do not concern the user. */
const TRIES_MAX = 5;
/** Without this room, nobody could accept a harm that grows with each write of a busy client. */
const HARM_GROWTH_MAX = 1.1;

/** Undefined if the write is done. */
export type Outcome = Refused | undefined;

/** What `write` returns if the page itself finds the state outdated. */
export const OUTDATED: Refused = {
  kind: "refused",
  status: 412,
  code: "CONDITION_FAILED",
  message: "The condition does not hold.",
  outcome: "not_applied",
  retryable: false,
};

export interface Change<State> {
  readonly seen: State;
  /** Must be refused with status 412 unless `state` is still the present one. */
  readonly write: (state: State, once: Once) => Promise<Outcome>;
  readonly read: () => Promise<State | Refused>;
  /** A dry run of `write`, which is refused like it. Undefined stands for no harm. */
  readonly harm?: (state: State) => Promise<Harm | Outcome>;
  /** Whether the states differ only in what the write leaves alone, such as other fields. */
  readonly isSame?: (seen: State, present: State) => boolean;
  /** Writes without a check. Nothing else can change a key that others write all the time. */
  readonly force?: (present: State, once: Once) => Promise<Outcome>;
  readonly explain: (present: State) => Conflict;
  /** For a write without an Idempotency-Key: whether a try without an answer has had its effect. */
  readonly isDone?: (present: State) => boolean;
  /** Is not called if the user has typed on, since it would discard that text. */
  readonly done?: () => void;
  readonly later?: Later<State>;
}

/** What the user types while the write is on its way. */
interface Later<State> {
  readonly isTyped: () => boolean;
  /** Lets the draft begin at `present`, if that holds what the form has written. */
  readonly rebase: (present: State) => void;
}

type Step<State> =
  | { readonly at: "rest" | "sending" | "typed-on" }
  | { readonly at: "refused"; readonly refused: Refused }
  | { readonly at: "asking"; readonly harm: Harm; readonly accept: () => void }
  | {
      readonly at: "conflict";
      readonly change: Change<State>;
      readonly present: State;
      /** `again`: the user has insisted before. `busy`: all tries met changes of other parts. */
      readonly how: "first" | "again" | "busy";
      /** An earlier try got no answer, so the other writer may be the user. */
      readonly mayBeOwn: boolean;
    };

export interface Writer<State> {
  readonly at: Step<State>["at"];
  readonly run: (change: Change<State>) => void;
  /** For a write that replaces nothing, or whose path names all that the user saw. */
  readonly send: (write: (once: Once) => Promise<Outcome>, done?: () => void) => void;
  /** Forgets the last outcome, for a form that now aims at something else. */
  readonly reset: () => void;
  /** Shows a refusal or a conflict. A form passes its `latest` change, as the user may type on. */
  readonly outcome: (latest?: Change<State>) => ComponentChild;
}

/** The last state over which a change was sent. It is what a repetition must send again. */
interface Sent<State> {
  readonly seen: State;
  readonly state: State;
}

type Work<State> = (once: Once) => Promise<Step<State>>;

export function useWrite<State = never>(labels: Labels = {}): Writer<State> {
  const [step, setStep] = useState<Step<State>>({ at: "rest" });
  const unanswered = useRef<Sent<State> | undefined>(undefined);
  // It lives as long as the warning of a lost answer is shown.
  const warned = useRef<Unanswered | undefined>(undefined);
  const isShown = useIsShown();
  const settle = async (work: Work<State>, done?: () => void): Promise<void> => {
    const once = new Once(warned.current);
    warned.current = undefined;
    setStep({ at: "sending" });
    const next = await work(once).catch(() => stepAfter<State>(unreachable("POST")));
    warned.current = once.unanswered;
    setStep(next);
    if (next.at === "rest") done?.();
    refresh();
  };
  const attempt = (
    change: Change<State>,
    over: State,
    write = change.write,
    accepted = 0,
  ): void => {
    const { seen, read, isSame } = change;
    const mayBeOwn = unanswered.current !== undefined;
    void settle(async (once) => {
      let state = over;
      for (let tries = 1; ; tries++) {
        const harm = await change.harm?.(state);
        if (harm !== undefined && !isRefused(harm) && harm.amount > accepted * HARM_GROWTH_MAX)
          return { at: "asking", harm, accept: () => attempt(change, state, write, harm.amount) };
        const refused = isRefused(harm) ? harm : await write(state, once);
        unanswered.current = refused?.outcome === "unknown" ? { seen, state } : undefined;
        if (refused === undefined) return stepAfterWrite(change, isShown);
        // Once the view has gone, the address may name another database.
        if (refused.status !== OUTDATED.status || !isShown()) return stepAfter(refused);
        const present = await read();
        if (isRefused(present)) return stepAfter(present);
        if (mayBeOwn && change.isDone?.(present)) return stepAfterWrite(change, isShown);
        const conflict = { at: "conflict", change, present, mayBeOwn } as const;
        if (!isShown() || isSame?.(state, present) !== true)
          return { ...conflict, how: over === seen ? "first" : "again" };
        if (tries === TRIES_MAX) return { ...conflict, how: "busy" };
        state = present;
      }
    }, change.done);
  };
  const reset = (): void => {
    unanswered.current = undefined;
    warned.current = undefined;
    if (step.at !== "sending") setStep({ at: "rest" });
  };
  return {
    at: step.at,
    reset,
    run: (change) => {
      const sent = unanswered.current;
      attempt(change, sent !== undefined && sent.seen === change.seen ? sent.state : change.seen);
    },
    send: (write, done) => void settle(async (once) => stepAfter(await write(once)), done),
    outcome: (latest) => stepView(step, { labels, latest, leave: reset, attempt }),
  };
}

interface StepProps<State> {
  readonly labels: Labels;
  readonly latest: Change<State> | undefined;
  readonly leave: () => void;
  readonly attempt: (change: Change<State>, over: State, write?: Change<State>["write"]) => void;
}

function stepView<State>(
  step: Step<State>,
  { labels, latest, leave, attempt }: StepProps<State>,
): ComponentChild {
  if (step.at === "refused") return h(refusalView, { refused: labelled(step.refused, labels) });
  if (step.at === "asking") return h(harmView, { ...step, leave });
  if (step.at === "typed-on") return h("p", { class: "banner", role: "status" }, TYPED_ON);
  if (step.at !== "conflict") return false;
  const { present, how } = step;
  const change = latest ?? step.change;
  const { force } = change;
  return h(conflictView, {
    conflict: how === "busy" ? BUSY : conflictOf(change.explain(present), step.mayBeOwn),
    leave,
    insist: () => attempt(change, present),
    force: how === "first" || !force ? undefined : () => attempt(change, present, force),
  });
}

const BUSY: Conflict = {
  text: "Others change this key faster than the page can check it.",
  insist: "Try again",
};

const TYPED_ON = "It was written. What you have typed since is not written yet.";
const PERHAPS_OWN = "It has changed, perhaps by your own write that got no answer.";

function conflictOf(conflict: Conflict, mayBeOwn: boolean): Conflict {
  return mayBeOwn && conflict.present !== undefined ? { ...conflict, text: PERHAPS_OWN } : conflict;
}

/** Keeps a form open if the user has typed on, and spares it a conflict with its own write. */
async function stepAfterWrite<State>(
  { later, read }: Change<State>,
  isShown: () => boolean,
): Promise<Step<State>> {
  if (later?.isTyped() !== true) return { at: "rest" };
  if (isShown()) {
    const present = await read().catch(() => unreachable("GET"));
    // The user may have cancelled during the read.
    if (!later.isTyped()) return { at: "rest" };
    if (!isRefused(present)) later.rebase(present);
  }
  return { at: "typed-on" };
}

function stepAfter<State>(refused: Outcome): Step<State> {
  return refused === undefined ? { at: "rest" } : { at: "refused", refused };
}

function useIsShown(): () => boolean {
  const isShown = useRef(true);
  useEffect(
    () => () => {
      isShown.current = false;
    },
    [],
  );
  return () => isShown.current;
}
