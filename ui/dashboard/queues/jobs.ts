/** Shows the jobs of one state, and lets the user delete them, retry them or run them now. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { JobFailure, JobListPage, JobState } from "../../../clients/contract.ts";
import type { Refused } from "../api.ts";
import { shown } from "../bytes.ts";
import { pager } from "../controls.ts";
import { sure } from "../sure.ts";
import { ago, ahead, bytesText, grouped } from "../words.ts";
import { deleteJob, type Queue, readJobs, retry, runNow, useLive } from "./calls.ts";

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
  const { jobs, cursor } = page;
  const items = jobs.map((job) => jobItem(job, props));
  const none = `No ${after === undefined && cursor === undefined ? `${state} jobs` : "jobs on this page"}.`;
  return [
    items.length === 0 ? h("p", { class: "empty" }, none) : h("ul", { class: "jobs" }, items),
    pager(after, cursor, setAfter),
  ];
}

function jobItem(job: Job, { queue, state, write }: JobsProps): ComponentChild {
  const { id, failure, wholeBytes, dueInMs, expiresInMs } = job;
  const isDead = state === "dead";
  const deliveries = isDead ? failure?.deliveries : job.deliveries;
  const remove = () => write(deleteJob(isDead ? queue.deadLetter : queue.name, id));
  const button = (text: string, act: () => Promise<Refused | undefined>) =>
    h(
      "button",
      { type: "button", "aria-label": `${text}: ${id}`, onClick: () => write(act()) },
      text,
    );
  return h(
    "li",
    { key: id },
    h(
      "div",
      { class: "about" },
      h("b", { class: "mono" }, id),
      deliveries !== undefined &&
        h("span", {}, `${grouped(deliveries)} ${deliveries === 1 ? "delivery" : "deliveries"}`),
      dueInMs !== undefined && h("span", {}, `due ${ahead(dueInMs)}`),
      expiresInMs !== undefined && h("span", {}, `claim ends ${ahead(expiresInMs)}`),
      state === "claimed" && expiresInMs === undefined && h("span", {}, "no deadline"),
      failure && failureFacts(id, failure),
      wholeBytes !== undefined && h("span", {}, `the beginning of ${bytesText(wholeBytes)}`),
    ),
    h("pre", { tabIndex: 0 }, bodyText(job)),
    failure?.error && h("p", { class: "failed" }, failure.error),
    h(
      "div",
      { class: "filters" },
      isDead && button("Retry", () => retry(queue, 1, id)),
      state === "delayed" && button("Run now", () => runNow(queue.name, id)),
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
  return type === "binary" ? shown(atob(String(value))) : String(value);
}
