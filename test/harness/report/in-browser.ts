/** Opens reports in headless Chromium. */
import assert from "node:assert/strict";
import { pathToFileURL } from "node:url";
import { chromiumPath, Page } from "../../support/chromium.ts";

const browser = chromiumPath();

/** The `skip` option for browser tests: a reason if Chromium is missing, otherwise false. */
export const NO_BROWSER: string | false =
  browser === null ? "no Chromium on this machine (Debian package chromium)" : false;

export interface Window {
  readonly width: number;
  readonly dark: boolean;
}

/** Opens a page from disk and passes it to `use`. Any error that the page reports fails the test. */
export async function inBrowser(file: string, window: Window, use: (page: Page) => Promise<void>): Promise<void> {
  const page = new Page(browser as string);
  try {
    await page.open(pathToFileURL(file).href, { ...window, height: 900 });
    await use(page);
    assert.deepEqual(page.errors, []);
  } finally {
    await page.close();
  }
}

/** Asserts that the page itself does not scroll sideways; only tables and charts may. */
export async function fitsItsWindow(page: Page): Promise<void> {
  const isFitting = "document.documentElement.scrollWidth <= document.documentElement.clientWidth";
  assert.equal(await page.evaluate(isFitting), true);
}
