/** Shows the jobs of one state, and lets the user delete them, retry them or run them now. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { JobFailure, JobListPage, JobState } from "../../../clients/contract.ts";
import { shown, shownText } from "../bytes.ts";
import { pager } from "../controls.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { sure } from "../sure.ts";
import { ago, ahead, bytesText, grouped } from "../words.ts";
import type { Outcome, Writer } from "../writing.ts";
import { deleteJob, type Queue, readJobs, retry, runNow } from "./calls.ts";

type Job = JobListPage["jobs"][number];

interface JobsProps {
  readonly queue: Queue;
  readonly state: JobState;
  readonly send: Writer<never>["send"];
}

export function jobsView(props: JobsProps): ComponentChild {
  const { queue, state } = props;
  const [after, setAfter] = useState<string>();
  const { data: page, refused } = useLive(() => readJobs(queue, state, after), [after]);
  if (page === undefined) return failedRead(refused);
  const { jobs, cursor } = page;
  const items = jobs.map((job) => jobItem(job, props));
  const none = `No ${after === undefined && cursor === undefined ? `${state} jobs` : "jobs on this page"}.`;
  return [
    failedRead(refused),
    items.length === 0 ? h("p", { class: "empty" }, none) : h("ul", { class: "jobs" }, items),
    pager(after, cursor, setAfter),
  ];
}

function jobItem(job: Job, { queue, state, send }: JobsProps): ComponentChild {
  const { id, failure, wholeBytes, dueInMs, expiresInMs } = job;
  const isDead = state === "dead";
  const deliveries = isDead ? failure?.deliveries : job.deliveries;
  const remove = () => send(() => deleteJob(isDead ? queue.deadLetter : queue.name, id));
  const button = (text: string, act: () => Promise<Outcome>) =>
    h("button", { type: "button", "aria-label": `${text}: ${id}`, onClick: () => send(act) }, text);
  return h(
    "li",
    { key: id },
    h(
      "div",
      { class: "about" },
      h("b", { class: "mono" }, id),
      job.group !== undefined && h("span", {}, `group ${shownText(job.group)}`),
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

function bodyText(job: Job): string {
  const { previewType: type = job.type, preview: value = job.value } = job;
  return type === "binary" ? shown(atob(String(value))) : String(value);
}
