/** Creates a backup, and shows the results of scheduled ones. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { BackupInfo } from "../../clients/contract.ts";
import { call, type Refused, refusalIn } from "./api.ts";
import { copied } from "./copied.ts";
import { failedRead } from "./outcome.ts";
import { useLive } from "./reading.ts";
import { saved } from "./saved.ts";
import { sure } from "./sure.ts";
import { scrollingTable } from "./table.ts";
import { ago, bytesText, counted, duration, grouped } from "./words.ts";
import { useWrite } from "./writing.ts";

const SCHEDULE = "raft-kv backup --to s3://bucket/raft-kv --every 1h --keep 24 --verify";

export function backupView(): ComponentChild {
  const { data: places, refused } = useLive(read, []);
  const writer = useWrite();
  const forget: Forget = (place) => {
    const path = `v1/backups?place=${encodeURIComponent(place)}`;
    writer.send(() => refusalIn(call(path, { method: "DELETE" })));
  };
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Backup"),
    h(takeNow, {}),
    failedRead(refused),
    writer.outcome(),
    places && schedules(places, forget),
    h(
      "section",
      { class: "card advice", "aria-labelledby": "restore" },
      h("header", {}, h("h2", { id: "restore" }, "Restore a backup")),
      h(
        "p",
        {},
        "This creates a new cluster. All first members need the same file and an empty data directory:",
      ),
      h(copied, { text: "raft-kv server … --restore FILE" }),
    ),
  );
}

async function read(): Promise<readonly BackupInfo[] | Refused> {
  const answer = await call("v1/backups");
  if (answer.kind === "refused") return answer;
  const { backups }: { backups: readonly BackupInfo[] } = await answer.response.json();
  return backups;
}

type Taken =
  | { readonly at: "rest" | "taking" }
  | { readonly at: "taken"; readonly name: string; readonly bytes: number }
  | { readonly at: "refused"; readonly why: string };

function takeNow(): ComponentChild {
  const [taken, setTaken] = useState<Taken>({ at: "rest" });
  const take = async (): Promise<void> => {
    setTaken({ at: "taking" });
    setTaken(await download());
  };
  return h(
    "section",
    { class: "card advice", "aria-labelledby": "now" },
    h(
      "header",
      {},
      h("h2", { id: "now" }, "Make a backup now"),
      h("button", { class: "main", disabled: taken.at === "taking", onClick: take }, "Download"),
    ),
    h("p", {}, "One file with all keys, leases, locks and settings of one moment. Keep it secret."),
    h("div", { role: "status" }, takenText(taken)),
  );
}

/** Rejects if the connection is lost, so that an incomplete file is never saved. */
async function download(): Promise<Taken> {
  const answer = await call("v1/backup");
  if (answer.kind === "refused") return { at: "refused", why: answer.message };
  const { headers } = answer.response;
  const name = /filename="([^"]+)"/u.exec(headers.get("content-disposition") ?? "")?.[1];
  try {
    const blob = await answer.response.blob();
    saved(blob, name ?? "raft-kv.backup");
    return { at: "taken", name: name ?? "raft-kv.backup", bytes: blob.size };
  } catch {
    return { at: "refused", why: "The connection was lost before the backup was complete." };
  }
}

function takenText(taken: Taken): ComponentChild {
  switch (taken.at) {
    case "rest":
      return false;
    case "taking":
      return h("p", { class: "note" }, "Creating the backup. It pauses while others write.");
    case "refused":
      return h("p", { class: "banner" }, h("b", {}, "There is no backup. "), taken.why);
    case "taken":
      return [
        h("p", {}, `${taken.name} has ${bytesText(taken.bytes)}. To check it:`),
        h(copied, { text: `raft-kv verify ${taken.name}` }),
      ];
  }
}

type Forget = (place: string) => void;

function schedules(places: readonly BackupInfo[], forget: Forget): ComponentChild {
  const title = h("header", {}, h("h2", { id: "schedules" }, "On a schedule"));
  const attributes = { class: "card advice", "aria-labelledby": "schedules" };
  if (places.length === 0) {
    const words =
      "There are no scheduled backups yet. This command makes one every hour, on any machine:";
    return h("section", attributes, title, h("p", {}, words), h(copied, { text: SCHEDULE }));
  }
  const names = ["Where", "Newest", "What is in it", "Last try"];
  const rows = places.map((each) => row(each, forget));
  const table = scrollingTable({ names, hasActs: true }, rows, "Places of backups");
  return h("section", attributes, title, table);
}

function row(
  { place, everyMs, triedAt, failure, kept }: BackupInfo,
  forget: Forget,
): ComponentChild {
  const due = everyMs === undefined ? "" : `each ${duration(everyMs)}`;
  const act = () => forget(place);
  return h(
    "tr",
    { key: place },
    h("th", { scope: "row", class: "mono" }, place, h("small", { class: "rank" }, due)),
    h("td", {}, kept === undefined ? "There is none" : `${ago(kept.time)} ago`),
    h(
      "td",
      {},
      kept === undefined
        ? "–"
        : `${counted(kept.keys, "key")} at revision ${grouped(kept.revision)}; ` +
            (kept.verified ? "verified" : "not verified"),
    ),
    h(
      "td",
      { class: failure === undefined ? "kept" : "failed" },
      failure === undefined
        ? `Kept, ${ago(triedAt)} ago`
        : `Failed ${ago(triedAt)} ago: ${failure}`,
    ),
    h("td", {}, h(sure, { text: "Forget", act, name: place })),
  );
}
