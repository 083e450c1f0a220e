/** Shows one queue: its counts, limits, groups, schedules and jobs, and a form for a new job. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { JobState } from "../../../clients/contract.ts";
import type { Refused } from "../api.ts";
import { type ByteString, shown, typed } from "../bytes.ts";
import { onText } from "../controls.ts";
import { draftsOf } from "../drafts.ts";
import { emptyStream, readCounts } from "../keys/elements.ts";
import { massDeletion } from "../mass-deletion.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { queuesHash } from "../route.ts";
import { sure } from "../sure.ts";
import { grouped } from "../words.ts";
import { useWrite } from "../writing.ts";
import { addJob, type Queue, retry } from "./calls.ts";
import { countsView } from "./counts.ts";
import { groupsView } from "./groups.ts";
import { jobsView } from "./jobs.ts";
import { limitsView } from "./limits.ts";
import { schedulesView } from "./schedules.ts";

const STATES = [
  ["waiting", "Waiting"],
  ["delayed", "Delayed"],
  ["claimed", "Claimed"],
  ["dead", "Dead"],
] as const;

export function queueView({ name }: { readonly name: ByteString }): ComponentChild {
  const [state, setState] = useState<JobState>("waiting");
  const [deadText, setDeadText] = useState("");
  const { send, outcome } = useWrite();
  const queue = { name, deadLetter: typed(deadText) || `${name}:dead` };
  const { data: counts, refused } = useLive(() => readCounts(name, queue.deadLetter), [deadText]);
  const dead = counts?.dead ?? 0;
  const tabs = STATES.map(([each, title]) => {
    const onClick = () => setState(each);
    return h("button", { type: "button", "aria-pressed": each === state, onClick }, title);
  });
  const retryAll = {
    text: "Retry all",
    name: shown(name),
    act: () => send(() => retry(queue, dead)),
  };
  const deadField = { class: "mono", value: deadText, placeholder: `${shown(name)}:dead` };
  return h(
    "div",
    { class: "view queue" },
    h(
      "header",
      { class: "heading" },
      h("h1", {}, shown(name)),
      h("a", { href: queuesHash("") }, "All queues"),
    ),
    outcome(),
    failedRead(refused),
    counts && h("section", { class: "card", "aria-label": "Counts" }, h(countsView, { counts })),
    counts && h(limitsView, { name, isPaused: counts.paused === true }),
    h(groupsView, { name }),
    h(schedulesView, { queue: name, send }),
    h(
      "section",
      { class: "card", "aria-label": "Jobs" },
      h("header", {}, h("h2", {}, "Jobs"), h("div", { class: "filters" }, tabs)),
      state === "dead" &&
        h(
          "div",
          { class: "choice" },
          h(
            "label",
            {},
            "Dead-letter queue ",
            h("input", { ...deadField, onInput: onText(setDeadText) }),
          ),
          dead > 0 && h(sure, retryAll),
        ),
      h(jobsView, { queue, state, send, key: `${state} ${deadText}` }),
      h("footer", { key: `${state === "dead"} ${deadText}` }, emptying(queue, state)),
    ),
    h(newJob, { name }),
  );
}

/** Deletes the dead letters if they are shown, and otherwise the jobs of all other states. */
function emptying({ name, deadLetter }: Queue, state: JobState): ComponentChild {
  const isDead = state === "dead";
  const key = isDead ? deadLetter : name;
  const count = async (): Promise<string | Refused> => {
    const counts = await readCounts(name, deadLetter);
    if ("kind" in counts) return counts;
    const { waiting, delayed, claimed, dead } = counts;
    return isDead
      ? `Dead letters: ${grouped(dead)}.`
      : `Jobs: ${grouped(waiting)} waiting, ${grouped(delayed)} delayed and ${grouped(claimed)} claimed.`;
  };
  return h(massDeletion, {
    text: isDead ? "Delete all dead letters…" : "Empty the queue…",
    name: shown(key),
    count,
    remove: (tell) => emptyStream(key, tell),
  });
}

const useJobDraft = draftsOf<{ readonly body: string; readonly type: string }>(
  ({ body }) => body !== "",
);

function newJob({ name }: { readonly name: ByteString }): ComponentChild {
  const [{ body, type } = { body: "", type: "JSON" }, setDraft] = useJobDraft(name);
  const writer = useWrite();
  const setBody = (text: string): void => setDraft(() => ({ body: text, type }));
  const setType = (chosen: string): void => setDraft(() => ({ body, type: chosen }));
  // The user may be typing the next job by the time of the answer.
  const added = (): void => setDraft((now) => (now?.body === body ? { ...now, body: "" } : now));
  const add = (): void => writer.send((once) => addJob(once, name, body, type === "JSON"), added);
  const isSending = writer.at === "sending";
  const types = ["JSON", "Text"].map((each) => h("option", { selected: each === type }, each));
  const button = { type: "button", class: "main", disabled: isSending || body === "" } as const;
  return h(
    "section",
    { class: "card editor", "aria-label": "New job" },
    h("header", {}, h("h2", {}, "New job")),
    writer.outcome(),
    h("textarea", { "aria-label": "Body", rows: 3, value: body, onInput: onText(setBody) }),
    h(
      "footer",
      {},
      h("select", { "aria-label": "Type", onInput: onText(setType) }, types),
      h("button", { ...button, onClick: add }, "Add job"),
    ),
  );
}
