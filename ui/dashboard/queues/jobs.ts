/** Shows the first jobs of one state, and lets the user delete them and retry dead letters. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { JobFailure, JobListPage, JobState } from "../../../clients/contract.ts";
import type { Refused } from "../api.ts";
import { shown } from "../bytes.ts";
import { sure } from "../sure.ts";
import { ago, bytesText, grouped } from "../words.ts";
import { deleteJob, type Queue, readJobs, retry, useLive } from "./calls.ts";
import { pager } from "./controls.ts";

type Job = JobListPage["jobs"][number];

/** Shows the outcome of a write, and reads the queue again. */
export type Write = (writing: Promise<Refused | undefined>) => Promise<void>;

interface JobsProps {
  readonly queue: Queue;
  readonly state: JobState;
  /** Changes after each write. */
  readonly version: number;
  readonly write: Write;
}

export function jobsView(props: JobsProps): ComponentChild {
  const { queue, state, version } = props;
  const [after, setAfter] = useState<string>();
  const page = useLive(() => readJobs(queue, state, after), [after, version]);
  if (page === undefined) return false;
  if ("kind" in page) return h("p", { class: "banner", role: "alert" }, page.message);
  const { jobs, more } = page;
  const items = jobs.map((job) => jobItem(job, props));
  const note = h("p", { class: "note" }, `Only the first ${jobs.length} are shown.`);
  return [
    items.length === 0
      ? h("p", { class: "empty" }, `No ${state} jobs.`)
      : h("ul", { class: "jobs" }, items),
    state === "dead"
      ? pager(after, more ? jobs.at(-1)?.id : undefined, setAfter)
      : more && h("footer", {}, note),
  ];
}

function jobItem(job: Job, { queue, state, write }: JobsProps): ComponentChild {
  const { id, failure, wholeBytes } = job;
  const isDead = state === "dead";
  const deliveries = isDead ? failure?.deliveries : job.deliveries;
  const remove = () => write(deleteJob(isDead ? queue.deadLetter : queue.name, id));
  const onClick = () => void write(retry(queue, 1, id));
  return h(
    "li",
    { key: id },
    h(
      "div",
      { class: "about" },
      h("b", { class: "mono" }, id),
      deliveries !== undefined &&
        h("span", {}, `${grouped(deliveries)} ${deliveries === 1 ? "delivery" : "deliveries"}`),
      failure && failureFacts(id, failure),
      wholeBytes !== undefined && h("span", {}, `the beginning of ${bytesText(wholeBytes)}`),
    ),
    h("pre", { tabIndex: 0 }, bodyText(job)),
    failure?.error && h("p", { class: "failed" }, failure.error),
    h(
      "div",
      { class: "filters" },
      isDead && h("button", { type: "button", "aria-label": `Retry: ${id}`, onClick }, "Retry"),
      h(sure, { text: "Delete", name: id, act: remove }),
    ),
  );
}

function failureFacts(id: string, { firstId, time }: JobFailure): ComponentChild {
  return [
    h("span", {}, `failed ${ago(time)} ago`),
    firstId !== id && h("span", {}, `first id ${firstId}`),
  ];
}

function bodyText({ type, value }: Job): string {
  if (type === "json") return JSON.stringify(value);
  return type === "binary" ? shown(atob(String(value))) : String(value);
}
