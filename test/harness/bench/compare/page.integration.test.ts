/** A comparison's report in a browser. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { comparisonDocument } from "../../../../src/harness/bench/compare/document.ts";
import { changeRecord } from "../../../../src/harness/bench/compare/record.ts";
import { resultPage } from "../../../../src/harness/report/document/page.ts";
import { pairedStep } from "../../../../src/harness/report/text/paired-steps.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { HOSTILE } from "../../report/example.ts";
import { fitsItsWindow, inBrowser, NO_BROWSER } from "../../report/in-browser.ts";
import { comparisonOf, comparisonPage, pairsWith } from "./comparisons.ts";
import { CPU, findingsOf } from "./simulated.ts";

test("Chromium renders the report without errors at a width of 400 pixels", { skip: NO_BROWSER }, async (t) => {
  const folder = temporaryFolder(t);
  const page = join(folder, "report.html");
  const findings = findingsOf(pairsWith({ [CPU]: 1.1 }));
  const thresholds = [
    { text: "put.steady.outage < 1s", figure: "put.steady.outage", comparison: "<", limit: 1e9 } as const,
  ];
  writeFileSync(page, await comparisonPage(comparisonOf({ ...findings, thresholds }, HOSTILE)));
  await inBrowser(page, { width: 400, dark: true }, async (opened) => {
    assert.equal(
      await opened.evaluate("document.querySelectorAll('.chart.narrow .mark-symbol path').length"),
      10 * findings.limits.length,
    );
    await fitsItsWindow(opened);
  });
});

test("a large regression fits a phone, and the page's links lead to their sections", {
  skip: NO_BROWSER,
}, async (t) => {
  const folder = temporaryFolder(t);
  const page = join(folder, "report.html");
  const comparison = comparisonOf(findingsOf(pairsWith({ [CPU]: 90 })));
  const changes = comparison.judged.map(changeRecord);
  const document = comparisonDocument({ ...comparison, diagnosis: { notes: ["The profiles are empty."] } });
  const lead = changes.find(({ metric }) => metric === CPU);
  writeFileSync(page, await resultPage({ ...document, next: [pairedStep(lead, { changes, isProfiled: true }, "")] }));
  await inBrowser(page, { width: 390, dark: false }, async (opened) => {
    const all = (selector: string, value: string) =>
      opened.evaluate(`[...document.querySelectorAll("${selector}")].map((one) => ${value})`);
    const labels = await all("header .role-axis-label text", "one.textContent");
    assert.ok(labels.includes("10 times"), labels.join());
    assert.deepEqual(
      labels.filter((label: string) => /^[-−]\d{3}/.test(label)),
      [],
    );
    const dots = await all("header .mark-symbol path", "one.getBoundingClientRect().right");
    assert.equal(dots.filter((right: number) => right > 0 && right < 390).length, 10);

    const linked = "document.querySelector(one.getAttribute('href'))";
    assert.deepEqual(await all(".next a", `${linked}.textContent`), ["What moved in the server"]);
    assert.doesNotMatch((await all(".next", "one.textContent")).join(), /HTML report/);
    const isClosed = `${linked}.closest('details:not([open])') !== null`;
    assert.ok((await all(".contents a", isClosed)).includes(true));
    assert.ok(!(await all(".contents a", `(one.click(), ${isClosed})`)).includes(true));
  });
});
