/**
 * Tests the alert rules and the board in docs/monitoring. They must use existing metrics, and each
 * alert must fire for its problem and not otherwise, according to Prometheus's own tool.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { FIGURES } from "../../server/api/insight/figures.ts";

const FOLDER = fileURLToPath(new URL("../../docs/monitoring/", import.meta.url));
const RULES = join(FOLDER, "alerts.yml");
const rules = readFileSync(RULES, "utf8");
const board: { readonly panels: readonly { readonly targets: readonly { expr: string }[] }[] } =
  JSON.parse(readFileSync(join(FOLDER, "board.json"), "utf8"));
const asked = board.panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
const alerts = [...rules.matchAll(/- alert: (\w+)/gu)].map(([, name = ""]) => name);

const hasTool = spawnSync("promtool", ["--version"]).status === 0;
const skip = hasTool ? false : "needs promtool, of Debian's package prometheus";

/** Runs promtool, and fails with its output if it finds a problem. */
function promtool(context: { after(run: () => void): void }, command: string, input: object): void {
  const folder = mkdtempSync(join(tmpdir(), "raft-kv-promtool-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  // JSON is also valid YAML.
  const file = join(folder, "input.yml");
  writeFileSync(file, JSON.stringify(input));
  const { status, stdout, stderr } = spawnSync("promtool", [...command.split(" "), file]);
  assert.equal(status, 0, `${stdout}${stderr}`);
}

test("alerts and board ask for metrics that exist", () => {
  const names = new Set(FIGURES.map(({ name }) => name));
  const text = [rules, ...asked].join("\n");
  const used = [...text.matchAll(/\b(?:raft_kv|process|nodejs)_\w+/gu)].map(([name]) =>
    name.replace(/_bucket$/u, ""),
  );
  assert.ok(used.length > 30);
  assert.deepEqual(
    used.filter((name) => !names.has(name)),
    [],
  );
});

test("The board shows every metric of the cache, of lag and of the memory for clients", () => {
  const wanted = FIGURES.filter(({ name }) => /_(?:cache|evicted|lag|client_memory)_/u.test(name));
  assert.ok(wanted.length >= 8);
  assert.deepEqual(
    wanted.map(({ name }) => name).filter((name) => !asked.some((expr) => expr.includes(name))),
    [],
  );
});

function sectionOf(title: string): string {
  const page = readFileSync(join(FOLDER, "../troubleshooting.md"), "utf8");
  return page.split(/^## /mu).find((part) => part.startsWith(`${title}\n`)) ?? "";
}

/** Returns the first name in the heading, and the text, of each entry in a section. */
function entriesUnder(section: string): readonly (readonly [string, string])[] {
  const [, ...entries] = sectionOf(section).split(/^### /mu);
  return entries.map((entry) => [entry.slice(0, entry.search(/[,\n]/u)), entry]);
}

/** Returns the codes that a section lists as sharing the entry of an alert. */
function sharedUnder(section: string): readonly string[] {
  const [introduction = ""] = sectionOf(section).split(/^### /mu);
  return introduction.match(/(?<=\]\(#)[\w-]+/gu) ?? [];
}

test("each alert links to its entry in docs/troubleshooting.md, which has its urgency", () => {
  const [, ...definitions] = rules.split("- alert: ");
  assert.deepEqual(
    definitions.map((rule) => [/runbook: (.*)/u.exec(rule)?.[1], rule.includes(": critical")]),
    entriesUnder("Alerts").map(([name, text]) => [
      `docs/troubleshooting.md#${name.toLowerCase()}`,
      text.includes("**Now.**"),
    ]),
  );
  assert.deepEqual(
    entriesUnder("Alerts").map(([name]) => name),
    alerts,
  );
});

test("Each code in the heading of an alert is also listed as a finding or as advice", () => {
  const codes = sectionOf("Alerts").match(/(?<=^### .*, )[\w-]+/gmu) ?? [];
  assert.ok(codes.length > 20);
  assert.deepEqual(new Set(["Findings", "Advice"].flatMap(sharedUnder)), new Set(codes));
});

test("each entry of docs/troubleshooting.md has an urgency, a first command and a remedy", () => {
  const entries = ["Alerts", "Findings", "Advice"].flatMap(entriesUnder);
  assert.ok(entries.length > 50);
  for (const [, text] of entries) {
    assert.match(text, /^[^\n]+\n\n\*\*(?:Now|Today|This week)\.\*\* .+\n\nFirst: `[^`]+`\.\s\S/su);
  }
});

test("each alert and each finding is caused on real nodes by a test", () => {
  const tests = [
    "e2e/troubles-data.e2e.test.ts",
    "e2e/troubles-disks.e2e.test.ts",
    "e2e/troubles-members.e2e.test.ts",
    "e2e/troubles-ports.e2e.test.ts",
    "e2e/lagging.e2e.test.ts",
    "e2e/memory-limit.e2e.test.ts",
    "e2e/wiped-founder.e2e.test.ts",
    "support/upgrade/there-and-back.ts",
  ].map((path) => readFileSync(new URL(`../real/${path}`, import.meta.url), "utf8"));
  const caused = new Set(tests.join().match(/(?<=(?:alerts|complains)\([^;]*?")[\w-]+(?=")/gu));
  const findings = [...sharedUnder("Findings"), ...entriesUnder("Findings").map(([name]) => name)];
  assert.ok(findings.length > 30);
  assert.deepEqual(
    [...alerts, ...findings].filter((name) => !caused.has(name)),
    [],
  );
});

test("the board's questions are well-formed", { skip }, (context) => {
  const records = asked.map((expr, at) => ({
    record: `panel:${at}`,
    expr: expr.replaceAll("$__rate_interval", "1m").replaceAll("$job", "raft-kv"),
  }));
  promtool(context, "check rules", { groups: [{ name: "board", rules: records }] });
});

const AT = 'job="raft-kv",instance="a:1"';

/** For each alert, a series without the problem, and one with it. */
const CASES: Readonly<Record<string, readonly (readonly [string, string, string])[]>> = {
  RaftKvNoLeader: [[`raft_kv_role{${AT},role="leader"}`, "1x60", "0x60"]],
  RaftKvNoWrites: [[`raft_kv_cluster_writable{${AT}}`, "1x29 0 1x30", "0x60"]],
  RaftKvAllDown: [
    [`up{${AT}}`, "0x60", "0x60"],
    ['up{job="raft-kv",instance="b:1"}', "1x60", "0x60"],
  ],
  RaftKvNodeDown: [[`up{${AT}}`, "1x60", "0x60"]],
  RaftKvMemberMissing: [[`raft_kv_peer_heard{${AT},peer="2"}`, "1x60", "0x60"]],
  RaftKvNotReady: [[`raft_kv_ready{${AT}}`, "1x60", "0x60"]],
  RaftKvNodeLags: [[`raft_kv_lagging{${AT}}`, "0x60", "1x60"]],
  RaftKvNeedsAttention: [[`raft_kv_state{${AT},state="fenced"}`, "0x60", "1x60"]],
  RaftKvManyElections: [[`raft_kv_term{${AT}}`, "7x60", "7+1x60"]],
  RaftKvSlowDisk: [
    [`raft_kv_flush_duration_seconds_bucket{${AT},le="0.1"}`, "0+60x60", "0+30x60"],
    [`raft_kv_flush_duration_seconds_bucket{${AT},le="0.5"}`, "0+60x60", "0+60x60"],
    [`raft_kv_flush_duration_seconds_bucket{${AT},le="+Inf"}`, "0+60x60", "0+60x60"],
    [`raft_kv_election_timeout_seconds{${AT}}`, "0.25x60", "0.25x60"],
  ],
  RaftKvSaturated: [[`raft_kv_saturated_seconds_total{${AT}}`, "0+1x60", "0+55x60"]],
  RaftKvStalls: [[`raft_kv_stalls_total{${AT}}`, "3x60", "0+2x60"]],
  RaftKvFollowerBehind: [[`raft_kv_peer_lag_entries{${AT},peer="2"}`, "90x60", "20000x60"]],
  RaftKvClock: [[`raft_kv_peer_clock_ahead_seconds{${AT},peer="2"}`, "0.1x60", "-10800x60"]],
  RaftKvDiskFull: [
    [`raft_kv_disk_free_bytes{${AT}}`, "50x60", "5x60"],
    [`raft_kv_disk_bytes{${AT}}`, "100x60", "100x60"],
  ],
  RaftKvStateFull: [
    [`raft_kv_state_bytes{${AT}}`, "50x60", "95x60"],
    [`raft_kv_state_limit_bytes{${AT}}`, "100x60", "100x60"],
  ],
  RaftKvLimitReached: [[`raft_kv_limit_fullness{${AT},limit="groups"}`, "0.9x60", "1x60"]],
  RaftKvHistory: [[`raft_kv_history_fullness{${AT}}`, "0.5x60", "0.9x60"]],
  RaftKvQuota: [[`raft_kv_quotas_warned{${AT}}`, "0x60", "1x60"]],
  RaftKvQueueStuck: [
    // Workers reduce the backlog of the first queue, and the second has only young jobs.
    [`raft_kv_queue_longest_wait_seconds{${AT},db="0",queue="a"}`, "0+60x60", "0+60x60"],
    [`raft_kv_queue_jobs{${AT},db="0",queue="a",state="waiting"}`, "900-10x60", "900-10x60"],
    [`raft_kv_queue_longest_wait_seconds{${AT}}`, "5x60", "0+60x60"],
    [`raft_kv_queue_jobs{${AT},state="waiting"}`, "3x60", "900-10x60"],
    [`raft_kv_queue_longest_wait_jobs{${AT}}`, "3x60", "3x60"],
  ],
  RaftKvDeadLetters: [
    [`raft_kv_queue_last_dead_letter_timestamp_seconds{${AT}}`, "0x60", "0x60"],
    [
      `raft_kv_queue_last_dead_letter_timestamp_seconds{${AT},db="0",queue="a"}`,
      "60x60",
      "60x24 1500x35",
    ],
  ],
  RaftKvBackup: [[`raft_kv_backups_missed{${AT}}`, "0x60", "1x60"]],
  RaftKvOpenFiles: [
    [`process_open_fds{${AT}}`, "50x60", "95x60"],
    [`process_max_fds{${AT}}`, "100x60", "100x60"],
  ],
  RaftKvClientsRefused: [
    [`raft_kv_clients_refused_total{${AT},protocol="redis"}`, "3x60", "0+2x60"],
  ],
  RaftKvRequestsFail: [
    [`raft_kv_commands_total{${AT},protocol="redis"}`, "0+100x60", "0+100x60"],
    [`raft_kv_command_errors_total{${AT},protocol="redis",error="full"}`, "0+1x60", "0+9x60"],
    [`raft_kv_command_errors_total{${AT},protocol="redis",error="invalid"}`, "0+50x60", "0x60"],
  ],
  RaftKvSlowRequests: [
    [`raft_kv_command_duration_seconds_bucket{${AT},le="0.1"}`, "0+60x60", "0+30x60"],
    [`raft_kv_command_duration_seconds_bucket{${AT},le="0.5"}`, "0+60x60", "0+60x60"],
    [`raft_kv_command_duration_seconds_bucket{${AT},le="+Inf"}`, "0+60x60", "0+60x60"],
  ],
  RaftKvAuditLog: [[`raft_kv_audit_lines_dropped_total{${AT}}`, "3x60", "0+2x60"]],
  RaftKvCertificate: [[`raft_kv_certificate_left_seconds{${AT}}`, "1900000x60", "1800000x60"]],
  RaftKvCertificateExpires: [[`raft_kv_certificate_left_seconds{${AT}}`, "300000x60", "250000x60"]],
  RaftKvAuthority: [[`raft_kv_authority_left_seconds{${AT}}`, "1900000x60", "1800000x60"]],
};

test("each alert fires for what it warns of, and is silent otherwise", { skip }, (context) => {
  assert.deepEqual(Object.keys(CASES), alerts);
  const tests = Object.entries(CASES).flatMap(([name, series]) => {
    const fires = `count(ALERTS{alertname="${name}",alertstate="firing"}) or vector(0)`;
    return [false, true].map((isBad) => ({
      interval: "1m",
      input_series: series.map(([metric, good, bad]) => ({
        series: metric,
        values: isBad ? bad : good,
      })),
      promql_expr_test: [
        { expr: fires, eval_time: "30m", exp_samples: [{ labels: "{}", value: Number(isBad) }] },
      ],
    }));
  });
  promtool(context, "test rules", { rule_files: [RULES], evaluation_interval: "1m", tests });
});

test("each alert keeps the namespace of its targets", { skip }, (context) => {
  const tests = Object.entries(CASES).map(([name, series]) => ({
    interval: "1m",
    input_series: series.map(([metric, , values]) => ({
      series: metric.replace("{", '{namespace="kv",'),
      values,
    })),
    promql_expr_test: [
      {
        expr: `count by (namespace) (ALERTS{alertname="${name}",alertstate="firing"})`,
        eval_time: "30m",
        exp_samples: [{ labels: '{namespace="kv"}', value: 1 }],
      },
    ],
  }));
  promtool(context, "test rules", { rule_files: [RULES], evaluation_interval: "1m", tests });
});

test("A leader that is not ready for a minute is critical, but a follower is not", {
  skip,
}, (context) => {
  const expr = 'count(ALERTS{alertname="RaftKvNoWrites",alertstate="firing"}) or vector(0)';
  const scenes = [
    { leads: "1x40", ready: "1x20 0x19", alerts: 1 },
    { leads: "1x40", ready: "1x37 0x2", alerts: 0 },
    { leads: "0x40", ready: "0x40", alerts: 0 },
  ];
  const tests = scenes.map(({ leads, ready, alerts: value }) => ({
    interval: "15s",
    input_series: [
      { series: `raft_kv_cluster_writable{${AT}}`, values: "1x40" },
      { series: `raft_kv_role{${AT},role="leader"}`, values: leads },
      { series: `raft_kv_ready{${AT}}`, values: ready },
      { series: 'raft_kv_role{job="raft-kv",instance="b:1",role="leader"}', values: "0x40" },
      { series: 'raft_kv_ready{job="raft-kv",instance="b:1"}', values: "1x40" },
    ],
    promql_expr_test: [{ expr, eval_time: "10m", exp_samples: [{ labels: "{}", value }] }],
  }));
  promtool(context, "test rules", { rule_files: [RULES], evaluation_interval: "15s", tests });
});

test("an outage is critical, also if the targets have vanished", { skip }, (context) => {
  const expr = 'count by (job) (ALERTS{severity="critical",alertstate="firing"})';
  const tests = ["1x10 0x20", "1x10 stale"].map((values) => ({
    interval: "1m",
    input_series: [
      { series: `up{${AT}}`, values },
      { series: 'up{job="other"}', values: "1x30" },
    ],
    promql_expr_test: [
      { expr, eval_time: "10m", exp_samples: [] },
      { expr, eval_time: "13m", exp_samples: [{ labels: '{job="raft-kv"}', value: 1 }] },
    ],
  }));
  promtool(context, "test rules", { rule_files: [RULES], evaluation_interval: "1m", tests });
});
