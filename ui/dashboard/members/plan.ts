/**
 * Plans a membership change: first it shows the effects, which the leader computes, and only then a
 * button to make the change. Every edit in the form invalidates the preview.
 */

import { type ComponentChild, h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { MembersChangedResponse, MemberView, Quorum } from "../../../clients/contract.ts";
import { shellWord } from "../../../clients/contract.ts";
import { isRefused, type Refused } from "../api.ts";
import { copied } from "../copied.ts";
import { labelled } from "../labels.ts";
import { useDismissal } from "../opening.ts";
import { spelled } from "../words.ts";
import { useWrite } from "../writing.ts";
import { type Change, deedOf, KINDS, needsAddresses } from "./change.ts";
import { type Preview, previewedChange, previewedCommand, previewOf } from "./preview.ts";

const NAMES: Readonly<Record<Change["kind"], string>> = {
  add: "Add a node",
  remove: "Remove a node",
  move: "Move a node to another address",
  promote: "Let an observer vote",
  transfer: "Let another node lead",
};

const LABELS = {
  "The field id": "Its id",
  peerAddress: "Address for the other nodes",
  clientAddress: "Address for clients",
} as const;

interface PlanProps {
  readonly members: readonly MemberView[];
  /** The selection in the table. Each selection is a new object. */
  readonly chosen: Change;
  readonly changed: () => void;
}

type Step =
  | { readonly at: "form" }
  | { readonly at: "asking" }
  /** The plan for this change, even if the form has changed since. */
  | (Preview & { readonly at: "planned" | "done" })
  | { readonly at: "refused"; readonly refused: Refused };

export function plan({ members, chosen, changed }: PlanProps): ComponentChild {
  const [change, setChange] = useState(chosen);
  const [step, setStep] = useState<Step>({ at: "form" });
  const question = useRef(0);
  const writer = useWrite<Preview>(LABELS);
  const edit = (fields: Partial<Change>): void => {
    question.current++;
    setChange({ ...change, ...fields });
    setStep({ at: "form" });
    writer.reset();
  };
  const preview = async (wanted: Change): Promise<void> => {
    const own = ++question.current;
    setStep({ at: "asking" });
    writer.reset();
    const found = await previewOf(wanted);
    if (own !== question.current) return;
    setStep(isRefused(found) ? { at: "refused", refused: found } : { at: "planned", ...found });
  };
  const make: Make = (seen) => {
    // The result of a change is shown, even if the form has changed since.
    const made = (outcome: MembersChangedResponse) => setStep({ ...seen, at: "done", outcome });
    writer.run({ ...previewedChange(seen, made), done: changed });
  };
  const isAsking = step.at === "asking" || writer.at === "sending";
  const ref = useRef<HTMLElement>(null);
  useDismissal(ref, step.at === "planned" && writer.at === "rest" ? () => edit({}) : undefined);
  useEffect(() => {
    edit({ ...UNTYPED, ...chosen });
    // A complete change is previewed at once.
    if (chosen.id !== 0 && !needsAddresses(chosen)) void preview(chosen);
  }, [chosen]);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    void preview(change);
  };
  return h(
    "section",
    { class: "card plan", "aria-labelledby": "plan", ref },
    h("header", {}, h("h2", { id: "plan" }, "Plan a change")),
    h(
      "div",
      { class: "halves" },
      h(
        "form",
        { onSubmit },
        fieldsOf(change, members, edit),
        h("button", { disabled: isAsking }, "Preview the change"),
      ),
      h(
        "div",
        { class: "effect", role: "status" },
        writer.outcome(),
        writer.at !== "conflict" && effect(isAsking ? { at: "asking" } : step, make),
      ),
    ),
  );
}

const UNTYPED = { peerAddress: undefined, clientAddress: undefined } as const;

type Edit = (fields: Partial<Change>) => void;

function fieldsOf(change: Change, members: readonly MemberView[], edit: Edit): ComponentChild {
  const kinds = KINDS.map((kind) => h("option", { value: kind }, NAMES[kind]));
  const ids = members.map(({ id }) => h("option", { value: id }, `Node ${id}`));
  const onKind = (value: string): void => {
    const kind = KINDS.find((each) => each === value) ?? "add";
    const [first] = members;
    // A new member gets an unused id; other changes need the id of a member.
    const id = kind === "add" ? nextId(members) : (first?.id ?? 0);
    edit({ kind, id, ...UNTYPED });
  };
  const onId = (value: string): void => {
    edit({ id: Number(value), ...(change.kind === "move" ? UNTYPED : {}) });
  };
  const moved = change.kind === "move" ? members.find(({ id }) => id === change.id) : undefined;
  const number = { type: "number", min: 1, required: true };
  const address = { required: true, autocomplete: "off" };
  return [
    field("Change", "select", { value: change.kind }, onKind, kinds),
    change.kind === "add"
      ? field(LABELS["The field id"], "input", { ...number, value: change.id }, onId)
      : field("Node", "select", { value: change.id }, onId, ids),
    needsAddresses(change) && [
      field(
        LABELS.peerAddress,
        "input",
        {
          ...address,
          placeholder: "10.0.0.4:9001",
          value: change.peerAddress ?? moved?.peerAddress ?? "",
        },
        (peerAddress) => edit({ peerAddress }),
      ),
      field(
        LABELS.clientAddress,
        "input",
        {
          ...address,
          placeholder: "10.0.0.4:8001",
          value: change.clientAddress ?? moved?.clientAddress ?? "",
        },
        (clientAddress) => edit({ clientAddress }),
      ),
    ],
    change.kind === "add" &&
      h(
        "label",
        { class: "check" },
        h("input", {
          type: "checkbox",
          checked: change.isObserver,
          onChange: () => edit({ isObserver: !change.isObserver }),
        }),
        "Observer: gets all data, but no vote until promoted",
      ),
  ];
}

function field(
  name: string,
  kind: "input" | "select",
  attributes: object,
  take: (value: string) => void,
  children?: ComponentChild,
): ComponentChild {
  const onInput = ({ currentTarget }: Event): void => {
    const isField =
      currentTarget instanceof HTMLInputElement || currentTarget instanceof HTMLSelectElement;
    if (isField) take(currentTarget.value);
  };
  const id = `plan ${name}`.replaceAll(" ", "-");
  return h(
    "p",
    {},
    h("label", { for: id }, name),
    h(kind, { ...attributes, id, onInput }, children),
  );
}

export function nextId(members: readonly MemberView[]): number {
  return Math.max(0, ...members.map(({ id }) => id)) + 1;
}

type Make = (preview: Preview) => void;

function effect(step: Step, make: Make): ComponentChild {
  switch (step.at) {
    case "form":
      return h("p", { class: "empty" }, "A preview shows the effects before anything changes.");
    case "asking":
      return h("p", { class: "empty" }, "Asking the leader.");
    case "refused":
      return h(
        "p",
        { class: "banner", role: "alert" },
        h("b", {}, "Refused. "),
        labelled(step.refused, LABELS).message,
      );
    case "planned":
      return planned(step, make);
    case "done":
      return done(step.outcome, step.change);
  }
}

function planned(preview: Preview, make: Make): ComponentChild {
  const { change, outcome } = preview;
  const { changed, before, after, leaderId } = outcome;
  if (!changed)
    return h("p", { class: "empty" }, "This is already the case. There is nothing to do.");
  const act = {
    type: "button",
    class: change.kind === "remove" ? "danger" : "main",
    onClick: () => make(preview),
  } as const;
  return [
    before && after && sides(before, after),
    leaderId !== undefined && h("p", { class: "note" }, `Node ${leaderId} leads then.`),
    h("p", { class: "choice" }, h("button", act, deedOf(change))),
    h(copied, { text: previewedCommand(preview) }),
  ];
}

const JOIN_OPTIONS =
  "It takes --peer-secret-file, --data, TLS and ports like any node: as flags, or from RAFT_KV_CONFIG.";

function done({ changed, after, join }: MembersChangedResponse, change: Change): ComponentChild {
  const told = changed ? `${deedOf(change)}: done.` : "This was already the case.";
  return [
    h("p", { class: "told" }, h("b", {}, told), after ? ` ${mayFailText(after)}.` : ""),
    join !== undefined && [
      h("p", { class: "note" }, `Start node ${change.id} on its machine:`),
      h(copied, { text: `raft-kv join ${shellWord(join)}` }),
      h("p", { class: "note" }, JOIN_OPTIONS),
    ],
  ];
}

function sides(before: Quorum, after: Quorum): ComponentChild {
  const side = (title: string, quorum: Quorum, isWorse: boolean): ComponentChild => {
    const { voters, majority, reachable } = quorum;
    const parts = Array.from({ length: voters }, (_, at) =>
      h("i", { class: at < reachable ? "heard" : "" }),
    );
    const count = voters === 1 ? "1 voter" : `${voters} voters`;
    const there = reachable === voters ? "" : `, ${reachable} there`;
    return h(
      "div",
      { class: isWorse ? "side worse" : "side" },
      h("h3", {}, title),
      h("div", { class: "voters", "aria-hidden": "true" }, parts),
      h("b", {}, mayFailText(quorum)),
      h("p", { class: "note" }, `${count}${there}; writes need ${majority}`),
    );
  };
  const isWorse = after.mayFail < before.mayFail;
  return h("div", { class: "sides" }, side("Now", before, false), side("After", after, isWorse));
}

function mayFailText({ mayFail }: Quorum): string {
  if (mayFail === 0) return "None may fail";
  return `${mayFail === 1 ? "One node" : `${spelled(mayFail)} nodes`} may fail`;
}
