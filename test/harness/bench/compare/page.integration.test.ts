/** A comparison's report in a browser. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { HOSTILE } from "../../report/example.ts";
import { fitsItsWindow, inBrowser, NO_BROWSER } from "../../report/in-browser.ts";
import { comparisonOf, comparisonPage, pairsWith } from "./comparisons.ts";
import { CPU, findingsOf } from "./simulated.ts";

test("Chromium renders the report without errors at a width of 400 pixels", { skip: NO_BROWSER }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "faultline-comparison-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const page = join(folder, "report.html");
  const findings = findingsOf(pairsWith({ [CPU]: 1.1 }));
  const thresholds = [
    { text: "put.steady.outage < 1s", figure: "put.steady.outage", comparison: "<", limit: 1e9 } as const,
  ];
  writeFileSync(page, await comparisonPage(comparisonOf({ ...findings, thresholds }, HOSTILE)));
  await inBrowser(page, { width: 400, dark: true }, async (opened) => {
    assert.equal(
      await opened.evaluate("document.querySelectorAll('.chart .mark-symbol path').length"),
      10 * findings.limits.length,
    );
    await fitsItsWindow(opened);
  });
});
