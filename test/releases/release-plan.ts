/**
 * Decides all that `npm run release` does before any of it is done, so a refusal changes nothing.
 *
 * A release is open while releases.json has no commit for it. Only an open release is recorded
 * again, so the data of the others is never written. A version with `-dev` closes it.
 */
import { UsageError } from "../../loadtest/options.ts";
import { parseReleases, type Release } from "./release-list.ts";

export interface Checkout {
  /** The paths of the tracked files. */
  readonly files: readonly string[];
  readonly isClean: boolean;
  /** The highest feature level of the sources. */
  readonly level: number;
  readonly read: (path: string) => string;
  readonly commitOf: (name: string) => string | undefined;
  readonly hasProgram: (name: string) => boolean;
}

/** The steps, in the order in which they are done. */
export interface Plan {
  readonly removed: readonly string[];
  readonly renamed: { readonly from: string; readonly to: string } | undefined;
  /** The new text of each changed file. */
  readonly texts: Readonly<Record<string, string>>;
  readonly commands: readonly (readonly [string, ...string[]])[];
  /** What needs the judgement of a person. */
  readonly left: readonly string[];
}

export const FOLDER = "test/releases";
const LIST = `${FOLDER}/releases.json`;
const DECLARATIONS_TEST = `${FOLDER}/declarations.e2e.test.ts`;
const CHANGELOG = "CHANGELOG.md";
const CHART = "docs/deploy/helm/Chart.yaml";
const MEANINGS = "storage/encoding/provisional-level.ts";
const BUILD = "dist/bin/raft-kv.cjs";
const UNRELEASED = "Unreleased";

const NUMBER = "(?:0|[1-9]\\d*)";
const VERSION = new RegExp(
  `^${NUMBER}\\.${NUMBER}\\.${NUMBER}(?:-dev|-(?:alpha|beta|rc)\\.${NUMBER})?$`,
  "u",
);
/** What a `write.sh` and the recorders call. Without curl, the former would wait for ever. */
const PROGRAMS = ["bash", "curl", "jq", "redis-cli", "tar"];

/** Throws a UsageError if the checkout is not ready for this version. */
export function planOf(checkout: Checkout, version: string, hasNewFormat: boolean): Plan {
  if (!VERSION.test(version)) refuse(`"${version}" is not like 1.2.3, 1.2.3-rc.1 or 1.2.3-dev`);
  if (!checkout.isClean) refuse("the checkout has changes; commit them first");
  const [newest, ...older] = parseReleases(checkout.read(LIST));
  const isOpen = newest.commit === undefined;
  if (!(isOpen && version === newest.version) && !isHigher(version, newest.version)) {
    refuse(`${version} is not higher than the last release, ${newest.version}`);
  }
  const current = String(JSON.parse(checkout.read("package.json")).version);
  if (isHigher(withoutSuffix(current), withoutSuffix(version))) {
    refuse(`${version} is lower than ${current}; if you mean that, change package.json first`);
  }
  const history: History = isOpen
    ? { open: newest, closed: older }
    : { open: undefined, closed: [newest, ...older] };
  return version.endsWith("-dev")
    ? nextVersion(checkout, version, history)
    : release(checkout, version, history, hasNewFormat);
}

interface History {
  readonly open: Release | undefined;
  readonly closed: readonly Release[];
}

function release(
  checkout: Checkout,
  version: string,
  { open, closed }: History,
  hasNewFormat: boolean,
): Plan {
  const { files, level } = checkout;
  if (checkout.commitOf(`v${version}`) !== undefined) refuse(`v${version} is already tagged`);
  if (open !== undefined && open.version !== version && !open.version.includes("-")) {
    refuse(`${open.version} is still open; begin the next version with -dev first`);
  }
  const missing = PROGRAMS.filter((name) => !checkout.hasProgram(name));
  if (missing.length > 0) refuse(`recording needs ${missing.join(" and ")}`);

  // A prerelease passes its folder on.
  const from = `${FOLDER}/${open?.version ?? version}`;
  const to = `${FOLDER}/${version}`;
  const has = (folder: string): boolean => files.some((file) => file.startsWith(`${folder}/`));
  if (from !== to && has(to)) refuse(`${from} becomes ${to}, so move the files there into it`);
  if (!files.includes(`${from}/stored/write.sh`))
    refuse(`there is no ${from}/stored/write.sh; see ${FOLDER}/README.md`);
  const writers = files
    .filter((file) => file.startsWith(`${from}/`) && file.endsWith("/write.sh"))
    .map((file) => file.replace(from, to));

  const isNewLevel = closed.every((earlier) => earlier.level < level);
  const hasFormats = isNewLevel || hasNewFormat || has(`${from}/formats`);
  return {
    removed: files.filter((file) => /^test\/releases\/.*\/declarations\.json\.gz$/u.test(file)),
    renamed: from === to ? undefined : { from, to },
    texts: {
      ...versioned(checkout, version),
      ...headed(checkout, version, open),
      ...(isNewLevel ? finalLevel(checkout, version) : {}),
      ...edited(checkout, DECLARATIONS_TEST, /(?<=^const ACCEPTED\b.* = )\[[\s\S]*?\];$/mu, "[];"),
      ...listed([{ version, level }, ...closed]),
    },
    commands: recording(version, writers, hasFormats),
    left: [
      `Adapt ${FOLDER}/interface/manual-runs.ts to the new manual.md beside it.`,
      `Check that \`node test/run.mjs ${FOLDER}\`, \`.ci/version v${version}\` and \`.ci/run\` pass.`,
      "Commit. If the code or the manual changes afterwards, run this command again.",
      `Tag the commit v${version}, and push the tag (CONTRIBUTING.md, "Releases").`,
      version.includes("-")
        ? "Run this command with the next prerelease or the release, when that is ready."
        : "Before any other change, run this command with the next version and -dev.",
    ],
  };
}

function recording(
  version: string,
  writers: readonly string[],
  hasFormats: boolean,
): Plan["commands"] {
  const folder = `${FOLDER}/${version}`;
  const node = ["node", "--import", "tsx"] as const;
  const formats = [...node, `${FOLDER}/record-data.ts`, `${folder}/formats`, BUILD] as const;
  return [
    ["npm", "run", "build"],
    ...writers.map((writer) => ["bash", writer, BUILD] as const),
    [...node, `${FOLDER}/record-retries.ts`, BUILD, `${folder}/retries`],
    ...(hasFormats ? [formats] : []),
    [...node, `${FOLDER}/record-hashes.ts`, version, BUILD],
    [...node, `${FOLDER}/record-manual.ts`],
    [...node, "test/meta/declarations/record.ts", ".", folder],
  ];
}

function nextVersion(checkout: Checkout, version: string, { open, closed }: History): Plan {
  const hasBegun = headingsOf(checkout).includes(UNRELEASED);
  const releases = open === undefined ? closed : [close(checkout, open, hasBegun), ...closed];
  const [last] = releases;
  return {
    removed: [],
    renamed: undefined,
    texts: {
      ...versioned(checkout, version),
      ...(hasBegun ? {} : edited(checkout, CHANGELOG, /^(?=## )/mu, `## ${UNRELEASED}\n\n`)),
      ...listed(releases),
    },
    commands: [["npm", "run", "build"]],
    left: [
      `Check that ${last?.commit} is the commit of ${last?.version}, as ${LIST} says.`,
      "Empty ANNOUNCED in test/real/runs/http-answers/announced.ts, and commit.",
      `Move LOWEST_SERVED_LEVEL to ${last?.level}, and delete the request paths of lower levels.`,
      `Name ${last?.version} in docs/upgrading.md, and in the messages for older members.`,
    ],
  };
}

/** Without a tag, the release is the current commit, unless work on the next version has begun. */
function close(checkout: Checkout, open: Release, hasBegun: boolean): Release {
  const { version, level } = open;
  if (version.includes("-")) refuse(`${version} must become a release first`);
  const hasMovedOn = hasBegun || checkout.level !== level;
  const commit =
    checkout.commitOf(`v${version}`) ??
    (hasMovedOn ? undefined : checkout.commitOf("HEAD")) ??
    refuse(`work has gone on since ${version}, which has no tag; write its commit into ${LIST}`);
  return { ...open, commit };
}

function withoutSuffix(version: string): string {
  return version.replace(/-.*/u, "");
}

function isHigher(version: string, other: string): boolean {
  // A release follows its prereleases, whose suffixes are in alphabetical order.
  const key = (each: string): string => (each.includes("-") ? each : `${each}-z`);
  return key(version).localeCompare(key(other), "en", { numeric: true }) > 0;
}

type Texts = Plan["texts"];

function versioned(checkout: Checkout, version: string): Texts {
  const inPackage = /(?<="name": "raft-kv",\s+"version": ")[^"]+/gu;
  return {
    ...edited(checkout, "package.json", inPackage, version),
    ...edited(checkout, "package-lock.json", inPackage, version),
    ...edited(checkout, CHART, /(?<=^version: |^appVersion: ")[^"\n]+/gmu, version),
  };
}

function headingsOf(checkout: Checkout): readonly string[] {
  return checkout.read(CHANGELOG).match(/(?<=^## ).*/gmu) ?? [];
}

function headed(checkout: Checkout, version: string, open: Release | undefined): Texts {
  const [first = "", ...others] = headingsOf(checkout);
  const own = [UNRELEASED, open?.version ?? UNRELEASED];
  if (!own.includes(first)) refuse(`${CHANGELOG} does not begin with "## ${own[1]}"`);
  const second = others.find((heading) => [...own, version].includes(heading));
  if (second !== undefined) refuse(`join the sections "${first}" and "${second}" of ${CHANGELOG}`);
  if (
    checkout
      .read(CHANGELOG)
      .split(/^## .*/mu)[1]
      ?.trim() === ""
  ) {
    refuse(`the section "${first}" of ${CHANGELOG} is empty`);
  }
  return edited(checkout, CHANGELOG, /^## .*/mu, `## ${version}`);
}

/** A person chooses the entries that pin a level's meaning, so this only demands their test. */
function finalLevel(checkout: Checkout, version: string): Texts {
  const pinned = `server/kv/5-machine/level-${checkout.level}-meaning`;
  if (!checkout.files.some((file) => file.startsWith(`${pinned}.`))) {
    refuse(`level ${checkout.level} is new, and no ${pinned}.test.ts pins its meaning`);
  }
  const comment = new RegExp(`^(?: *//.*\\n)*(?= *\\[${checkout.level}, \\d+\\],)`, "mu");
  return edited(checkout, MEANINGS, comment, `  // Final: release ${version}.\n`);
}

function listed(releases: readonly Release[]): Texts {
  const lines = releases.map(
    (each) => `  ${JSON.stringify(each, undefined, 1).replace(/\s+/gu, " ")}`,
  );
  return { [LIST]: `[\n${lines.join(",\n")}\n]\n` };
}

function edited(checkout: Checkout, path: string, pattern: RegExp, replacement: string): Texts {
  const text = checkout.read(path);
  if (text.search(pattern) < 0) refuse(`nothing in ${path} matches ${pattern}`);
  return { [path]: text.replace(pattern, replacement) };
}

function refuse(reason: string): never {
  throw new UsageError(reason);
}
