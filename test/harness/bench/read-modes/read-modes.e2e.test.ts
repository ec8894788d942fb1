/** The report of the read-modes benchmark in a browser. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../support/resources.ts";
import { fitsItsWindow, inBrowser, NO_BROWSER } from "../../report/in-browser.ts";
import { onlyOwnScripts } from "../../report/scripts-of-page.ts";
import { measured } from "./fake-runs.ts";
import { readModesReport } from "./page.ts";

test("Chromium renders the report without errors at a width of 400 pixels, and its points have tooltips", {
  skip: NO_BROWSER,
}, async (t) => {
  const folder = temporaryFolder(t);
  const text = await readModesReport(await measured({ delaysMs: [0, 20] }));
  onlyOwnScripts(text);
  const page = join(folder, "read-modes.html");
  writeFileSync(page, text);
  await inBrowser(page, { width: 400, dark: false }, async (opened) => {
    await fitsItsWindow(opened);
    assert.match(String(await opened.evaluate("document.querySelector('.chart path > title').textContent")), /: 500\b/);
  });
});
