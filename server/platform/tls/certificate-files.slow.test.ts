import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { createSecureContext } from "node:tls";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { Certificate } from "./certificate.ts";
import { OwnFiles, pem } from "./testing/files.ts";

const DAY_MS = 24 * 60 * 60 * 1_000;
const LEAF = pem("first.pem");
const KEY = pem("first-key.pem");
/** The intermediate expires first, then its root, and then the other certificates. */
const INTERMEDIATE = pem("intermediate.pem");
const ROOT = pem("root.pem");
const OTHER_ROOT = pem("authority.pem");

interface Texts {
  readonly cert?: string;
  readonly key?: string;
  readonly ca?: string;
}

function serve(t: TestContext, first: Texts = {}) {
  const own = new OwnFiles();
  t.after(() => own.remove());
  const files = { ...own, clientAuthorities: own.key.replace("node-key.pem", "clients.pem") };
  const write = ({ cert = LEAF, key = KEY, ca = ROOT + OTHER_ROOT }: Texts): void => {
    writeFileSync(files.certificate, cert);
    writeFileSync(files.key, key);
    writeFileSync(files.clientAuthorities, ca);
  };
  write(first);
  const clock = new ManualClock();
  const warned: string[] = [];
  const warn = (fields: object, message: string): void =>
    void warned.push(`${message}: ${JSON.stringify(fields)}`);
  const certificate = new Certificate(files, clock, { debug() {}, info() {}, warn, error: warn });
  // Each port does the same.
  certificate.onRenewed(createSecureContext);
  const look = (): void => clock.advance(10_000);
  const renew = (texts: Texts): void => {
    write(texts);
    look();
    look();
  };
  return { files, certificate, warned, look, renew };
}

function endOf(text: string): number {
  return Date.parse(new X509Certificate(text).validTo);
}

/** Replaces the first digits of the last date. Loading a certificate checks no signature. */
function endingIn(digits: string, text: string): string {
  const bytes = new X509Certificate(text).raw;
  bytes.write(digits, bytes.toString("latin1").search(/\d{14}Z/u));
  return new X509Certificate(bytes).toString();
}

const BAD: readonly (readonly [what: string, texts: Texts, file: string])[] = [
  ["a chain without a line break", { cert: LEAF + INTERMEDIATE.trim() + ROOT }, "node.pem"],
  ["a chain that breaks off", { cert: LEAF + INTERMEDIATE.slice(0, 300) }, "node.pem"],
  ["a chain with wrong bytes", { cert: LEAF + ROOT.replace("MII", "AAA") }, "node.pem"],
  ["a key too short for TLS", { cert: pem("weak.pem"), key: pem("weak-key.pem") }, "node.pem"],
  ["an impossible date", { cert: endingIn("212613", LEAF) }, "node.pem"],
  ["an empty certificate", { cert: "" }, "node.pem"],
  ["an empty key", { key: "" }, "node-key.pem"],
  ["no authorities", { ca: "" }, "clients.pem"],
  ["authorities that break off", { ca: ROOT + OTHER_ROOT.slice(0, 300) }, "clients.pem"],
  ["a damaged authority in the middle", { ca: ROOT + LEAF.trim() + OTHER_ROOT }, "clients.pem"],
];

for (const [what, texts, file] of BAD) {
  test(`a renewal with ${what} is ignored, and the file is named once`, (t) => {
    const { certificate, warned, renew } = serve(t);
    const before = certificate.context;
    renew(texts);
    assert.equal(certificate.context, before);
    assert.equal(warned.length, 1);
    assert.match(warned.join(), new RegExp(`^keeping the old certificate: .*${file}`, "u"));
    assert.ok(certificate.status.refusal?.includes(file));
    renew({});
    assert.equal(certificate.status.refusal, undefined);
  });
}

test("a file that never ends is refused, and does not block the node", {
  skip: process.platform === "win32" && "needs /dev/zero",
}, (t) => {
  const { files, certificate, look } = serve(t);
  rmSync(files.key);
  symlinkSync("/dev/zero", files.key);
  look();
  assert.match(certificate.status.refusal ?? "", /node-key\.pem: the pipe did not end/u);
});

test("a start with a broken chain names the file", (t) => {
  const refusal = { code: "CERTIFICATE", message: /node\.pem/u };
  assert.throws(() => serve(t, { cert: LEAF + ROOT.slice(0, 300) }), refusal);
});

test("untidy files that OpenSSL accepts load without a warning", (t) => {
  const { certificate, warned, renew } = serve(t);
  const forms: readonly ((text: string) => string)[] = [
    (text) => `\uFEFF${text.replaceAll("\n", "\r\n")}`,
    (text) => text.replaceAll("-----BEGIN", "\uFEFF-----BEGIN"),
    (text) => text.replaceAll("\n", "  \n").trim(),
    (text) => text.replaceAll("-----BEGIN", "\nBag Attributes\n  name: é\n-----BEGIN"),
    (text) => text.replaceAll(" CERTIFICATE", " X509 CERTIFICATE"),
    (text) => `${KEY}${text}${KEY}${ROOT.replaceAll(/^/gmu, "# ")}`,
    (text) => text + endingIn("212613", OTHER_ROOT),
  ];
  for (const form of forms) {
    const texts = { cert: form(LEAF + INTERMEDIATE), key: KEY, ca: form(ROOT) };
    renew(texts);
    assert.deepEqual(certificate.context, texts);
    const ends = certificate.status.authorities.map(({ endsAt }) => endsAt);
    assert.deepEqual(ends, [endOf(INTERMEDIATE), endOf(ROOT)]);
  }
  assert.deepEqual(warned, []);
});

test("damaged authorities load with a warning as long as no client loses its authority", (t) => {
  const ca = ROOT + OTHER_ROOT.slice(0, 300);
  const { certificate, warned, renew } = serve(t, { ca });
  assert.match(warned.join(), /clients\.pem is damaged behind certificate 1/u);
  const renewed = { cert: pem("second.pem"), key: pem("second-key.pem"), ca: INTERMEDIATE + ca };
  renew(renewed);
  assert.deepEqual(certificate.context, renewed);
});

test("authorities without a root are logged at the start and after a renewal", (t) => {
  const { certificate, warned, renew } = serve(t, { ca: INTERMEDIATE });
  renew({ ca: INTERMEDIATE + ROOT });
  assert.equal(certificate.status.clientAuthorityProblem, undefined);
  renew({ ca: INTERMEDIATE });
  assert.equal(warned.length, 2);
  for (const line of warned)
    assert.match(line, /--tls-client-ca.*clients\.pem has no root.*CN=root/u);
});

test("the authority that expires first in each file is announced once a day", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: endOf(INTERMEDIATE) - DAY_MS });
  const { certificate, warned, look } = serve(t, { cert: LEAF + ROOT + INTERMEDIATE });
  assert.equal(certificate.expiresAtMs, endOf(LEAF));
  assert.deepEqual(certificate.status.authorities, [
    { option: "tls-cert", subject: "CN=intermediate", endsAt: endOf(INTERMEDIATE) },
    { option: "tls-client-ca", subject: "CN=root", endsAt: endOf(ROOT) },
  ]);
  look();
  t.mock.timers.setTime(endOf(ROOT) + DAY_MS);
  look();
  look();
  assert.equal(warned.length, 3);
  assert.match(warned[0] ?? "", /^a CA expires soon: .*CN=intermediate.*node\.pem/u);
  assert.match(warned[2] ?? "", /^a CA has expired: .*CN=root.*clients\.pem/u);
});

test("an expired authority does not count beside its renewed certificate", (t) => {
  const { certificate } = serve(t, { ca: endingIn("2001", ROOT) + ROOT });
  assert.equal(certificate.status.authorities[0]?.endsAt, endOf(ROOT));
});

test("a link-local address is compared with the certificate without its zone", (t) => {
  assert.equal(serve(t).certificate.covers("fe80::1%eth0"), false);
});
