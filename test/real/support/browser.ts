/**
 * The browser for tests of pages: Chromium, or the one in CHROMIUM. A test fails if the browser
 * reports any problem.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import {
  type Cluster,
  PATIENCE_MS,
  ROOT,
  type TestClusterOptions,
  withCluster,
} from "./cluster-process.ts";

export const BROWSER = process.env["CHROMIUM"] ?? "/usr/bin/chromium";
/** The value for the `skip` option of a test: why it cannot run, or false. */
export const skip = existsSync(BROWSER) ? false : `needs a browser at ${BROWSER} (CHROMIUM)`;

const AXE = readFileSync(join(ROOT, "node_modules/axe-core/axe.min.js"), "utf8");
/** Only violations are needed, not the checks that passed. */
const AXE_OPTIONS = '{ resultTypes: ["violations"] }';
const COLOUR_RULES = '["color-contrast", "link-in-text-block"]';
/**
 * The browser reports every response with an error status, and some tests expect such responses.
 */
const REFUSED = /^Failed to load resource/u;

export function openBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: BROWSER,
    timeout: 3 * PATIENCE_MS,
    // The root user of a container cannot use the sandbox, and these tests only open pages of this
    // project.
    args: ["--no-sandbox"],
  });
}

/** The tests of a file share this browser, but each has its own context, which shares no data. */
let shared: Promise<Browser> | undefined;

after(async () => {
  const browser = await shared;
  await browser?.close();
});

/** Runs `use` with a new page. Fails if the browser reports any problem. */
export async function browse(
  use: (page: Page) => Promise<void>,
  options: BrowserContextOptions = {},
): Promise<void> {
  shared ??= openBrowser();
  const browser = await shared;
  const context = await browser.newContext({ viewport: { width: 1360, height: 900 }, ...options });
  try {
    const complaints: string[] = [];
    context.on("console", (message) => complaints.push(message.text()));
    context.on("weberror", (error) => complaints.push(String(error.error())));
    const page = await context.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    await use(page);
    assert.deepEqual(
      complaints.filter((text) => !REFUSED.test(text)),
      [],
    );
  } finally {
    await context.close();
  }
}

export async function withPage(
  options: TestClusterOptions,
  use: (page: Page, cluster: Cluster) => Promise<void>,
): Promise<void> {
  await withCluster(options, (cluster) => browse((page) => use(page, cluster)));
}

/** Checks the accessibility of the page, in both colour schemes. */
export async function assertAccessible(page: Page): Promise<void> {
  await assertNothingFound(page, `${AXE}; axe.run(${AXE_OPTIONS})`);
  await page.emulateMedia({ colorScheme: "dark" });
  // Only the colour rules can give other results in the dark scheme.
  await assertNothingFound(page, `axe.run({ ...${AXE_OPTIONS}, runOnly: ${COLOUR_RULES} })`);
  await page.emulateMedia({ colorScheme: "light" });
}

async function assertNothingFound(page: Page, script: string): Promise<void> {
  const found: { violations: { id: string; nodes: { html: string }[] }[] } =
    await page.evaluate(script);
  const told = found.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
  assert.deepEqual(told, [], `${page.url()}, ${script.slice(-100)}`);
}

export function headline(page: Page, expected: RegExp): Promise<void> {
  return page.getByRole("heading", { level: 1 }).filter({ hasText: expected }).waitFor();
}
