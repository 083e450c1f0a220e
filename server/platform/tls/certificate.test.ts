import assert from "node:assert/strict";
import { truncateSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import type { Logger } from "../logger.ts";
import { Certificate } from "./certificate.ts";
import { CertificateError } from "./certificate-files.ts";
import { OwnFiles, pem } from "./testing/files.ts";

const LOOK_EVERY_MS = 10_000;

function start(t: TestContext) {
  const files = new OwnFiles();
  t.after(() => files.remove());
  const clock = new ManualClock();
  const said: string[] = [];
  const say = (fields: object, message: string): void => {
    said.push(`${message}: ${JSON.stringify(fields)}`);
  };
  const log: Logger = { debug: say, info: say, warn: say, error: say };
  const certificate = new Certificate(files, clock, log);
  const renewed: unknown[] = [];
  certificate.onRenewed(({ cert }) => renewed.push(cert));
  return { files, clock, said, certificate, renewed };
}

test("a renewed certificate is used, and half of one changes nothing", (t) => {
  const { files, clock, said, certificate, renewed } = start(t);
  clock.advance(LOOK_EVERY_MS);
  assert.deepEqual([renewed, said], [[], []]);
  files.use("second");
  truncateSync(files.certificate, 300);
  clock.advance(LOOK_EVERY_MS);
  clock.advance(LOOK_EVERY_MS);
  assert.equal(certificate.context.cert, pem("first.pem"));
  assert.equal(said.length, 1);
  assert.match(said[0] ?? "", /keeping the old certificate: .*node\.pem is incomplete/u);
  writeFileSync(files.certificate, pem("first.pem"));
  clock.advance(LOOK_EVERY_MS);
  assert.match(said[1] ?? "", /the key in .*node-key\.pem does not belong to the certificate/u);
  files.use("second");
  clock.advance(LOOK_EVERY_MS);
  assert.deepEqual(renewed, [pem("second.pem")]);
  assert.match(said[2] ?? "", /using a new certificate: .*DNS:localhost.*"until":"21/u);
});

test("the end of a certificate is announced once a day, with its name and date", (t) => {
  const DAY_MS = 24 * 60 * 60 * 1_000;
  const until = new Date(new Date(2126, 10, 28).getTime());
  t.mock.timers.enable({ apis: ["Date"], now: until.getTime() - 5 * DAY_MS });
  const { clock, said } = start(t);
  clock.advance(LOOK_EVERY_MS);
  assert.equal(said.length, 1);
  assert.match(said[0] ?? "", /the certificate expires soon: .*"until":"2126-/u);
  t.mock.timers.setTime(until.getTime() + DAY_MS);
  clock.advance(LOOK_EVERY_MS);
  assert.match(said[1] ?? "", /the certificate has expired/u);
});

test("a node does not start without its files, and names the one that is missing", (t) => {
  const { files, clock } = start(t);
  const silent = { debug() {}, info() {}, warn() {}, error() {} };
  const open = (): Certificate =>
    new Certificate(
      { ...files, key: "/absent.pem", certificate: files.certificate },
      clock,
      silent,
    );
  assert.throws(open, (error) => {
    assert.ok(error instanceof CertificateError);
    return /^cannot read \/absent\.pem/u.test(error.message);
  });
});
