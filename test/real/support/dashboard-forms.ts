/** What the tests of the dashboard's forms share: parts of a page, and faults of its writes. */
import type { Page } from "playwright-core";

export const valueField = (page: Page) => page.getByLabel("Value", { exact: true });
export const theirChange = (page: Page) => page.getByRole("region", { name: "What they changed" });

/** The node executes the next write, and the page gets no answer. */
export async function loseNextAnswer(page: Page): Promise<void> {
  let isLost = false;
  await page.route(/\/v1\//u, async (route) => {
    if (isLost || route.request().method() === "GET") return route.continue();
    isLost = true;
    await route.fetch();
    await route.abort();
  });
}

/** The second client gets ahead of every write of the page. */
export async function precedeWrites(page: Page, write: () => Promise<unknown>): Promise<void> {
  await page.route(/\/v1\//u, async (route) => {
    if (route.request().method() !== "GET") await write();
    await route.continue();
  });
}
