import assert from "node:assert/strict";
import { pathToFileURL } from "node:url";
import { chromiumPath, Page } from "../../support/chromium.ts";

const browser = chromiumPath();

/** For tests that open a page: why they are left out here, or that they are not. */
export const NO_BROWSER: string | false =
  browser === null ? "no Chromium on this machine (Debian package chromium)" : false;

export interface Window {
  readonly width: number;
  readonly dark: boolean;
}

/** Opens a page from disk and lets `use` work with it; whatever the page complained about fails the test. */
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

/** Only tables and charts may scroll sideways. */
export async function fitsItsWindow(page: Page): Promise<void> {
  const isFitting = "document.documentElement.scrollWidth <= document.documentElement.clientWidth";
  assert.equal(await page.evaluate(isFitting), true);
}
