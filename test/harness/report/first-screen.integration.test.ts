/** In Chromium, every kind of page shows its verdict and the picture or table that proves it without scrolling. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { writeDashboard } from "../../../src/harness/report/dashboard/write.ts";
import { resultPage } from "../../../src/harness/report/document/page.ts";
import { writePair } from "../../../src/harness/report/pair/write.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../src/harness/stored/suite-history.ts";
import { RESULTS } from "../../commands/golden/results.ts";
import { VERDICTS } from "../../commands/golden/screens.ts";
import { chromiumPath, Page } from "../../support/chromium.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { CRASH, documentOf, failed, PASSED, pageIn, resultOf } from "../reproduce/hunt/report/pages.ts";
import { generatedHistory } from "./dashboard/generated.ts";
import { fitsItsWindow, NO_BROWSER } from "./in-browser.ts";
import { folderOf } from "./pages.ts";
import { partitionedRun, withSides } from "./partitioned-run.ts";

const LAPTOP = { width: 1366, height: 720, dark: false };
const PHONE = { width: 390, height: 800, dark: true };
const RUN = withSides(partitionedRun([]));

const folder = temporaryFolder();

function runFolder(title: string): Promise<string> {
  return folderOf({ ...RUN, verdict: VERDICTS[title] ?? assert.fail(title) });
}

async function run(title: string): Promise<string> {
  return writeReport(await runFolder(title));
}

/** The page of a command's first golden result, or of the one with this title. */
async function result(command: string, title?: string): Promise<string> {
  const cases = RESULTS[command] ?? {};
  const create = (title === undefined ? Object.values(cases)[0] : cases[title]) ?? assert.fail(command);
  const file = join(folder, `${command}.html`);
  writeFileSync(file, await resultPage(await create()));
  return file;
}

async function hunt(findings: number): Promise<string> {
  const found = resultOf(PASSED, ...Array.from({ length: findings }, (_, i) => failed(`cause ${i}`, [CRASH])));
  const { report } = await pageIn("first-screen").save(found, documentOf(found));
  return report ?? assert.fail("no report");
}

/** The first days of a history that fails in its last three. */
async function dashboard(days: number): Promise<string> {
  const history = generatedHistory({ length: 60, plans: 3, metrics: 6, seed: 7, failures: 0 }).slice(0, days);
  writeFileSync(join(folder, SUITE_HISTORY_FILE), history.map((one) => `${JSON.stringify(one)}\n`).join(""));
  return writeDashboard(folder, readSuiteHistory);
}

const PAGES: readonly (readonly [title: string, proof: string, write: () => Promise<string>])[] = [
  ["a pass", ".leading", () => run("a pass")],
  ["the example", ".plots", async () => "reports/example/report.html"],
  ["a violation", ".proof", () => run("a violation")],
  ["the measurements beside a violation", ".measured", () => run("a violation")],
  ["a missed threshold", "#missed", () => run("a missed threshold")],
  ["an inconclusive run", "#lanes", () => run("an unverified fault")],
  ["two runs", ".plots", async () => writePair(await runFolder("a pass"), await runFolder("a pass"))],
  ["a hunt with findings", "table", () => hunt(20)],
  ["a hunt without any", ".bars", () => hunt(0)],
  ["the dashboard of a pass", ".charts", () => dashboard(45)],
  ["the dashboard of a failure", ".charts", () => dashboard(60)],
  ["--vary", ".chart", () => result("run-vary")],
  ["compare", "table", () => result("compare")],
  ["bisect", "table", () => result("bisect")],
  ["conformance", "table", () => result("conformance", "a store and its mutant")],
  ["bench capacity", ".plots", () => result("bench-capacity")],
  ["bench read-modes", "table", () => result("bench-read-modes")],
];

/** Evaluates to the texts of the legends, marks and ticks that cover one another. */
const OVERLAPPING = `[...document.querySelectorAll(".legend > span, header :is(.keys li, .labels > span, .x > span)")]
  .map((one) => ({ text: one.innerText, box: one.getBoundingClientRect() }))
  .filter(({ box: a }, _, all) => all.some(({ box: b }) =>
    a !== b && a.left < b.right - 1 && b.left < a.right - 1 && Math.abs(a.top - b.top) < 8))
  .map(({ text }) => text)`;

test("a page opens on its verdict and its proof", { skip: NO_BROWSER }, async (t) => {
  const page = new Page(chromiumPath() as string);
  t.after(() => page.close());
  for (const [title, proof, write] of PAGES)
    await t.test(title, async () => {
      const url = pathToFileURL(await write()).href;
      await page.open(url, LAPTOP);
      await page.until("!document.querySelector('[data-plots]') || document.querySelector('.scripted')");
      for (const selector of [".badge", "h1", proof]) {
        const bottom = Number(
          await page.evaluate(`document.querySelector("header ${selector}")?.getBoundingClientRect().bottom`),
        );
        assert.ok(bottom > 0 && bottom <= LAPTOP.height, `${selector} ends at ${bottom}`);
      }
      assert.deepEqual(await page.evaluate(OVERLAPPING), []);
      await page.open(url, PHONE);
      await fitsItsWindow(page);
    });
  assert.deepEqual(page.errors, []);
});

const SCREENS = [LAPTOP, { ...LAPTOP, width: 1100 }, PHONE];

/** Evaluates to the share of their box's width that each row of these elements takes. */
const rowsOf = (selector: string): string => `[...Map.groupBy(
    document.querySelectorAll("header ${selector}"), (one) => Math.round(one.getBoundingClientRect().top)).values()]
  .map((row) => (row.at(-1).getBoundingClientRect().right - row[0].getBoundingClientRect().left) /
    row[0].parentElement.clientWidth)`;

/** Evaluates to whether the key "new leader" shares its line with the key of the fault. */
const IS_KEY_ACCOMPANIED = `(() => {
  const [note, band] = ["note", "band"].map((key) => document.querySelector("header .keys ." + key).getBoundingClientRect());
  return Math.abs(note.top - band.top) < 8;
})()`;

const CLIPPED_VALUES = `[...document.querySelectorAll("header .tile")]
  .filter((tile) => tile.scrollWidth > tile.clientWidth).map((tile) => tile.innerText)`;

/** A passed run with a further tile for each of `apps`, whose fault has a description of `words`. */
async function crowdedRun(apps: number, words: number): Promise<string> {
  const failovers = Array.from({ length: apps }, (_, i) => ({ app: `controller-${i}`, count: 2, maxNs: 1.5e9 }));
  const events = RUN.events.map((event) =>
    event.kind === "fault-injected" ? { ...event, description: "word ".repeat(words) } : event,
  );
  const samples = { ...RUN.samples, failovers };
  return writeReport(await folderOf({ ...RUN, events, samples, verdict: VERDICTS["a pass"] }));
}

test("no tile, chart or key of the first screen is left in a nearly empty row", { skip: NO_BROWSER }, async (t) => {
  const page = new Page(chromiumPath() as string);
  t.after(() => page.close());
  const crowded = [3, ...nightlyCases(0, 1, 2, 4, 6)].map((apps) => crowdedRun(apps, 4 + 3 * apps));
  for (const file of ["reports/example/report.html", ...(await Promise.all(crowded))])
    for (const screen of SCREENS) {
      await page.open(pathToFileURL(file).href, screen);
      const where = `${file} at ${screen.width} px`;
      for (const selector of [".tile", ".leading .plot"]) {
        const rows = (await page.evaluate(rowsOf(selector))) as number[];
        assert.ok(rows.length > 0 && rows.every((share) => share > 0.6), `${selector} in ${where}: ${rows}`);
      }
      assert.deepEqual(await page.evaluate(CLIPPED_VALUES), [], where);
      assert.equal(await page.evaluate(IS_KEY_ACCOMPANIED), true, where);
      await fitsItsWindow(page);
    }
  assert.deepEqual(page.errors, []);
});
