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
import { useWrite, type Writer } from "../writing.ts";
import { addJob, type NewJob, type Queue, retryAll } from "./calls.ts";
import { countsView } from "./counts.ts";
import { groupsView } from "./groups.ts";
import { foundJob, jobsView } from "./jobs.ts";
import { limitsView } from "./limits.ts";
import { schedulesView } from "./schedules.ts";

const STATES = [
  ["waiting", "Waiting"],
  ["delayed", "Delayed"],
  ["claimed", "Claimed"],
  ["dead", "Dead"],
] as const;

export function queueView({ name }: { readonly name: ByteString }): ComponentChild {
  const [deadText, setDeadText] = useState("");
  const { send, outcome } = useWrite();
  const queue = { name, deadLetter: typed(deadText) || `${name}:dead` };
  const { data: counts, refused } = useLive(() => readCounts(name, queue.deadLetter), [deadText]);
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
    h(jobsCard, { queue, dead: counts?.dead ?? 0, deadText, setDeadText, send }),
    h(newJob, { name }),
  );
}

interface JobsCardProps {
  readonly queue: Queue;
  readonly dead: number;
  readonly deadText: string;
  readonly setDeadText: (text: string) => void;
  readonly send: Writer<never>["send"];
}

function jobsCard({ queue, dead, deadText, setDeadText, send }: JobsCardProps): ComponentChild {
  const [state, setState] = useState<JobState>("waiting");
  const [idText, setIdText] = useState("");
  const id = idText.trim();
  const name = shown(queue.name);
  const tabs = STATES.map(([each, title]) => {
    const onClick = (): void => {
      setState(each);
      setIdText("");
    };
    return h(
      "button",
      { type: "button", "aria-pressed": each === state && id === "", onClick },
      title,
    );
  });
  const retrying = { text: "Retry all", name, act: () => send(() => retryAll(queue, dead)) };
  const deadField = { class: "mono", value: deadText, placeholder: `${name}:dead` };
  const idField = { type: "search", value: idText, placeholder: "Job id", "aria-label": "Job id" };
  const list = [
    h(jobsView, { queue, state, send, key: `${state} ${deadText}` }),
    h("footer", { key: `${state === "dead"} ${deadText}` }, emptying(queue, state)),
  ];
  return h(
    "section",
    { class: "card", "aria-label": "Jobs" },
    h(
      "header",
      {},
      h("h2", {}, "Jobs"),
      h("input", { ...idField, onInput: onText(setIdText) }),
      h("div", { class: "filters" }, tabs),
    ),
    (state === "dead" || id !== "") &&
      h(
        "div",
        { class: "choice" },
        h(
          "label",
          {},
          "Dead-letter queue ",
          h("input", { ...deadField, onInput: onText(setDeadText) }),
        ),
        dead > 0 && id === "" && h(sure, retrying),
      ),
    id === "" ? list : h(foundJob, { queue, id, send, key: `${id} ${deadText}` }),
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

const useJobDraft = draftsOf<NewJob>(({ body }) => body !== "");
const BLANK: NewJob = { body: "", type: "JSON", group: "" };

function newJob({ name }: { readonly name: ByteString }): ComponentChild {
  const [job = BLANK, setDraft] = useJobDraft(name);
  const { body, type, group } = job;
  const writer = useWrite({ "The parameter group": "Group" });
  const edit = (part: Partial<NewJob>): void => setDraft((now = BLANK) => ({ ...now, ...part }));
  const setBody = (text: string): void => edit({ body: text });
  const setType = (chosen: string): void => edit({ type: chosen === "JSON" ? "JSON" : "Text" });
  const groupField = {
    class: "mono",
    value: group,
    onInput: onText((text) => edit({ group: text })),
  };
  // The user may be typing the next job by the time of the answer.
  const added = (): void => setDraft((now) => (now?.body === body ? { ...now, body: "" } : now));
  const add = (): void => writer.send((once) => addJob(once, name, job), added);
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
      h("label", {}, "Group ", h("input", { ...groupField, placeholder: "None" })),
      h("button", { ...button, onClick: add }, "Add job"),
    ),
  );
}
