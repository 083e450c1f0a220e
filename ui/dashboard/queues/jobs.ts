/** Shows the jobs of one state or one job, and lets the user delete, retry or run them now. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { JobFailure, JobState } from "../../../clients/contract.ts";
import { shown, shownText } from "../bytes.ts";
import { pager } from "../controls.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { sure } from "../sure.ts";
import { ago, ahead, bytesText, grouped } from "../words.ts";
import type { Outcome, Writer } from "../writing.ts";
import { deleteJob, type Job, type Queue, readJob, readJobs, retry, runNow } from "./calls.ts";

/** Browsers are slow with longer texts. Base64 can be cut after any four characters. */
const SHOWN_CHARACTERS = 64 * 1_024;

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

export function foundJob({
  queue,
  id,
  send,
}: Omit<JobsProps, "state"> & { readonly id: string }): ComponentChild {
  const isId = /^\d{1,19}-\d{1,19}$/u.test(id);
  const { data, refused } = useLive(async () => (isId ? readJob(queue, id) : { jobs: [] }), []);
  const [job] = data?.jobs ?? [];
  const none = isId
    ? "There is no such job. It may be done, cancelled, or in another dead-letter queue."
    : "An id looks like 1700000000000-0.";
  return [
    failedRead(refused),
    job === undefined
      ? data && h("p", { class: "empty" }, none)
      : h("ul", { class: "jobs" }, jobItem(job, { queue, send, state: job.state })),
  ];
}

function jobItem(
  job: Job & { readonly state?: JobState },
  { queue, state, send }: JobsProps,
): ComponentChild {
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
      job.state && h("b", {}, job.state),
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
      isDead && button("Retry", () => retry(queue, id)),
      state === "delayed" && button("Run now", () => runNow(queue.name, id)),
      // The key ends the question once the job is in another state.
      h(sure, { key: state, text: "Delete", name: id, act: remove }),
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
  const whole = String(value);
  const start = whole.slice(0, SHOWN_CHARACTERS);
  return (type === "binary" ? shown(atob(start)) : start) + (start === whole ? "" : "…");
}
