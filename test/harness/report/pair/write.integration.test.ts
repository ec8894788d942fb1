/** The pair report in a browser, and on the runs of an earlier release. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { profileFolders } from "../../../../src/harness/metrics/profiles.ts";
import { OPERATION_CLASSES } from "../../../../src/harness/model/operations.ts";
import { writePair } from "../../../../src/harness/report/pair/write.ts";
import { writeProfiles } from "../../../../src/harness/stored/profiles/files.ts";
import { readEvents, readPlan, readSamples, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { observedPhase } from "../../metrics/difference/observed.ts";
import { exampleRun, HOSTILE } from "../example.ts";
import { fitsItsWindow, inBrowser, NO_BROWSER } from "../in-browser.ts";
import { unpackedPage } from "../pages.ts";
import { onlyOwnScripts } from "../scripts-of-page.ts";
import { beside, EXAMPLE, example, folder } from "./pairs.ts";

test("a run of an earlier release can be compared with a current one", () => {
  const released = "test/harness/report/released-run";
  const [plan, events, samples] = [readPlan(released), readEvents(released), readSamples(released)];
  const page = readFileSync(beside({ plan, events, samples, verdict: readVerdict(released) }, example), "utf8");
  assert.match(page, /id="latency-put".*id="metrics".*id="environment"/s);
  assert.doesNotMatch(unpackedPage(page), /class="(worse|better)"|NaN|undefined</);
});

test("thresholds come first, and one that a run lacks is shown as not set", () => {
  const threshold = { text: "put.steady.p99 < 50ms", figure: "put.steady.p99", comparison: "<", limit: 5e7 } as const;
  const missed = { ...threshold, verdict: "missed", value: 6e7, unit: "ns", samples: 2000 } as const;
  const page = readFileSync(
    beside(
      { ...example, verdict: { ...example.verdict, thresholds: [] } },
      { ...example, verdict: { ...example.verdict, thresholds: [missed] } },
    ),
    "utf8",
  );
  assert.ok(page.indexOf('id="thresholds"') < page.indexOf('id="metrics"'));
  assert.match(
    page,
    /not set<\/span><\/td><td data-label="B"><div><span class="badge invalid">FAIL<\/span> 60\.0 ms \(n = 2,000\)/,
  );
});

test("Chromium opens two hostile runs without errors, with charts for each class", {
  skip: NO_BROWSER,
}, async () => {
  const hostile = exampleRun(HOSTILE);
  const path = beside(hostile, hostile);
  onlyOwnScripts(readFileSync(path, "utf8"));
  await inBrowser(path, { width: 400, dark: true }, async (page) => {
    await page.until("document.documentElement.classList.contains('scripted')");
    assert.equal(
      await page.evaluate("document.querySelectorAll('main .plot svg').length"),
      3 * OPERATION_CLASSES.length,
    );
    await fitsItsWindow(page);
    const scrolls = "[...document.querySelectorAll('.scroll')].some((one) => one.scrollWidth > one.clientWidth)";
    assert.equal(await page.evaluate(scrolls), false, "every value is visible without scrolling sideways");
  });
});

test("two profiled runs get a flame graph that zooms, and whose names stay text", { skip: NO_BROWSER }, async () => {
  const planted = "<img/src=x>";
  const phase = [...profileFolders(example.plan.phases).values()].at(-1) as string;
  const profiled = (name: string, stacks: Readonly<Record<string, number>>): string => {
    const path = join(folder, name);
    cpSync(EXAMPLE, path, { recursive: true });
    writeProfiles(
      path,
      observedPhase(1, 1, stacks).profiles.map((profile) => ({ ...profile, phase })),
    );
    return path;
  };
  const path = writePair(profiled("before", { put: 1000 }), profiled("after", { put: 800, [planted]: 200 }));
  await inBrowser(path, { width: 400, dark: false }, async (page) => {
    const frame = "document.querySelector('.flame .grew')";
    const percent = `Math.round(100 * ${frame}.offsetWidth / document.querySelector('.flame').offsetWidth)`;
    assert.deepEqual(await page.evaluate(`[${frame}.textContent, ${percent}]`), [planted, 20]);
    assert.equal(await page.evaluate(`${frame}.click(), ${percent}`), 100);
    await fitsItsWindow(page);
  });
});
