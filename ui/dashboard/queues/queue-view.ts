/** Shows one queue: its counts, its schedules, its jobs by state, and a form for a new job. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { JobState } from "../../../clients/contract.ts";
import { outcomeText, type Refused } from "../api.ts";
import { type ByteString, shown, typed } from "../bytes.ts";
import { onText } from "../controls.ts";
import { emptyStream, readCounts } from "../keys/elements.ts";
import { massDeletion } from "../mass-deletion.ts";
import { queuesHash } from "../route.ts";
import { sure } from "../sure.ts";
import { grouped } from "../words.ts";
import { addJob, type Queue, retry, useLive } from "./calls.ts";
import { countsView } from "./counts.ts";
import { jobsView, type Write } from "./jobs.ts";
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
  const [version, setVersion] = useState(0);
  const [refused, setRefused] = useState<Refused>();
  const queue = { name, deadLetter: typed(deadText) || `${name}:dead` };
  const counts = useLive(() => readCounts(name, queue.deadLetter), [deadText, version]);
  const changed = (): void => setVersion((old) => old + 1);
  const write: Write = async (writing) => {
    setRefused(await writing);
    changed();
  };
  const dead = counts !== undefined && "dead" in counts ? counts.dead : 0;
  const tabs = STATES.map(([each, title]) => {
    const onClick = () => setState(each);
    return h("button", { type: "button", "aria-pressed": each === state, onClick }, title);
  });
  const retryAll = { text: "Retry all", name: shown(name), act: () => write(retry(queue, dead)) };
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
    refused && h("p", { class: "banner", role: "alert" }, outcomeText(refused)),
    counts !== undefined &&
      ("kind" in counts
        ? h("p", { class: "banner", role: "alert" }, counts.message)
        : h("section", { class: "card", "aria-label": "Counts" }, h(countsView, { counts }))),
    h(schedulesView, { queue: name, version, write }),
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
      h(jobsView, { queue, state, version, write, key: `${state} ${deadText}` }),
      h("footer", { key: `${state === "dead"} ${deadText}` }, emptying(queue, state, changed)),
    ),
    h(newJob, { name, added: changed }),
  );
}

/** Deletes the dead letters if they are shown, and otherwise the jobs of all other states. */
function emptying(
  { name, deadLetter }: Queue,
  state: JobState,
  changed: () => void,
): ComponentChild {
  const isDead = state === "dead";
  const key = isDead ? deadLetter : name;
  const count = async (): Promise<string> => {
    const counts = await readCounts(name, deadLetter);
    if ("kind" in counts) return counts.message;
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
    changed,
  });
}

interface NewJobProps {
  readonly name: ByteString;
  readonly added: () => void;
}

function newJob({ name, added }: NewJobProps): ComponentChild {
  const [body, setBody] = useState("");
  const [type, setType] = useState("JSON");
  const [isSending, setSending] = useState(false);
  const [refused, setRefused] = useState<Refused>();
  const add = async (): Promise<void> => {
    setSending(true);
    const refusal = await addJob(name, body, type === "JSON");
    setSending(false);
    setRefused(refusal);
    if (refusal === undefined) setBody("");
    added();
  };
  const types = ["JSON", "Text"].map((each) => h("option", { selected: each === type }, each));
  const button = { type: "button", class: "main", disabled: isSending || body === "" } as const;
  return h(
    "section",
    { class: "card editor", "aria-label": "New job" },
    h("header", {}, h("h2", {}, "New job")),
    refused && h("p", { class: "banner", role: "alert" }, outcomeText(refused)),
    h("textarea", { "aria-label": "Body", rows: 3, value: body, onInput: onText(setBody) }),
    h(
      "footer",
      {},
      h("select", { "aria-label": "Type", onInput: onText(setType) }, types),
      h("button", { ...button, onClick: () => void add() }, "Add job"),
    ),
  );
}
