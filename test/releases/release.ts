/** `npm run release`: the steps of CONTRIBUTING.md, "Releases", that need no judgement. */
import { parseArgs } from "node:util";
import { UsageError } from "../../loadtest/options.ts";
import { ROOT } from "../real/support/cluster-process.ts";
import { carryOut, checkoutAt, run } from "./release-checkout.ts";
import { planOf } from "./release-plan.ts";

const USAGE = "npm run release -- VERSION [--formats]";
const HELP = `${USAGE}

  1.2.3, 1.2.3-rc.1  sets the version, and records the data, declarations and manual of this build
  1.3.0-dev          notes the commit of the last release, and begins the next version
  --formats          also record every kind of data although the feature level is not new

It commits, tags and publishes nothing.`;

function main(): void {
  const { values, positionals } = parseArgs({
    options: { formats: { type: "boolean" }, help: { type: "boolean", short: "h" } },
    allowPositionals: true,
  });
  if (values.help === true) {
    console.log(HELP);
    return;
  }
  const [version, ...more] = positionals;
  if (version === undefined || more.length > 0) throw new UsageError(`the usage is ${USAGE}`);
  const plan = planOf(checkoutAt(ROOT), version, values.formats === true);
  // Ctrl-C ends only the running command, so that this process can restore the checkout.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
  try {
    carryOut(ROOT, plan, (command) => console.log(`$ ${command}`));
  } catch (error) {
    process.exitCode = 1;
    console.error(`error: ${messageOf(error)}; the checkout is as before`);
    // Git does not restore dist/, which would keep the new version.
    run(ROOT, ["npm", "run", "build"]);
    return;
  }
  console.log(`\nThe version is now ${version}. These steps are left:`);
  for (const [at, step] of plan.left.entries()) console.log(`${at + 1}. ${step}`);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

try {
  main();
} catch (error) {
  process.exitCode = 2;
  console.error(`error: ${messageOf(error)}`);
}
