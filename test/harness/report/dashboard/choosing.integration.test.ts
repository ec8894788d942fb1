/** Selecting and comparing runs on the trend dashboard, in headless Chromium. */

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { writeDashboard } from "../../../../src/harness/report/dashboard/write.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import type { Page } from "../../../support/chromium.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { fitsItsWindow, inBrowser, NO_BROWSER, type Window } from "../in-browser.ts";
import { generatedHistory } from "./generated.ts";

const skip = NO_BROWSER;
const folder = temporaryFolder(undefined, join(tmpdir(), "faultline dashboard-"));

const HISTORY = generatedHistory({ length: 40, plans: 4, metrics: 6, seed: 7, failures: 0.01 }).map((suiteRun, i) => ({
  ...suiteRun,
  label: `rc${i}`,
}));

async function withDashboard(window: Window, use: (page: Page) => Promise<void>, suiteRuns = HISTORY): Promise<void> {
  writeFileSync(
    join(folder, SUITE_HISTORY_FILE),
    suiteRuns.map((suiteRun) => `${JSON.stringify(suiteRun)}\n`).join(""),
  );
  // Create a report file only for the first run of each suite run; the other runs have none.
  for (const { runs } of suiteRuns) {
    const page = join(folder, runs[0]?.report ?? "");
    mkdirSync(dirname(page), { recursive: true });
    writeFileSync(page, "");
  }
  await inBrowser(writeDashboard(folder, readSuiteHistory), window, use);
}

/** Columns count back from the latest suite run, which is 1. */
const CELL = (row: number, column: number): string =>
  `document.querySelector(".grid").tBodies[0].rows[${row}].cells[${HISTORY.length + 1 - column}]`;
const PANEL = `document.getElementById("chosen")`;

test("clicking two runs compares them, with the change of each metric", { skip }, async () => {
  await withDashboard({ width: 1280, dark: false }, async (page) => {
    await page.evaluate(`${CELL(0, 30)}.click()`);
    await page.until(`${PANEL}.querySelector("h2")?.textContent === "steady on ts"`);
    await page.evaluate(`${CELL(0, 1)}.click()`);
    await page.until(`${PANEL}.querySelector("h2")?.textContent === "Two runs side by side"`);
    const rows = (await page.evaluate(
      `[...${PANEL}.querySelectorAll("tr")].map((row) => [...row.cells].map((cell) => cell.textContent))`,
    )) as string[][];
    const row = (name: string): string[] => rows.find(([first]) => first === name) ?? [];
    assert.deepEqual(row("suite run").slice(1, 3), ["Thu 19 Nov 2026, 02:00 UTC", "Fri 18 Dec 2026, 02:00 UTC"]);
    assert.match(row("put.steady.p50").join(" "), /^put.steady.p50 1\.\d+ ms 1\.\d+ ms [+-][\d.]+ %$/);
    const coloured = `[...${PANEL}.querySelectorAll(".worse, .better")].map((one) => one.parentElement.cells[0].textContent)`;
    assert.deepEqual(await page.evaluate(coloured), ["put.steady.p50", "put.steady.max", "put.steady.errors"]);
    const command = (await page.evaluate(`${PANEL}.querySelector("p code").textContent`)) as string;
    const [first, second] = command.split(folder).slice(1);
    assert.match(command, /^faultline report '\//, "a folder with a space is quoted");
    assert.match(first ?? "", /^\/20261119-\S+-steady-\d+' '$/);
    assert.match(second ?? "", /^\/20261218-\S+-steady-\d+'$/);
  });
});

test("the panel marks a value that may be distorted, and leaves the selected row in view", { skip }, async () => {
  const qualifiers = [{ kind: "host-stall", isMostOfInterval: false }];
  const marked = HISTORY.map((suiteRun, i) => ({
    ...suiteRun,
    runs: suiteRun.runs.map((run) => ({
      ...run,
      figures: run.figures.map((metric) => (i === HISTORY.length - 1 ? { ...metric, qualifiers } : metric)),
    })),
  }));
  const choose = async (page: Page): Promise<void> => {
    await page.evaluate(`${CELL(0, 1)}.scrollIntoView({ block: "end" }); ${CELL(0, 1)}.click()`);
    await page.until(`!${PANEL}.hidden`);
    assert.match(
      String(await page.evaluate(`${PANEL}.textContent`)),
      /put\.steady\.p50~[\d.]+ ms \(the host stalled\)/,
    );
    const hit = `((box) => document.elementFromPoint(box.x + 5, box.y + 5))(${CELL(0, 2)}.getBoundingClientRect())`;
    assert.equal(await page.evaluate(`${hit} === ${CELL(0, 2)}`), true, "a click reaches the next run of the row");
  };
  for (const width of [1280, 390]) await withDashboard({ width, dark: false }, choose, marked);
});

test("a metric whose method changed between two runs is neither better nor worse", { skip }, async () => {
  const upgraded = HISTORY.map((suiteRun, i) => ({
    ...suiteRun,
    runs: suiteRun.runs.map((run) => ({
      ...run,
      figures: run.figures.map((metric) => (i < 20 ? metric : { ...metric, path: "direct" as const })),
    })),
  }));
  const compare = async (page: Page): Promise<void> => {
    await page.evaluate(`${CELL(0, 30)}.click()`);
    await page.until(`!${PANEL}.hidden`);
    await page.evaluate(`${CELL(0, 1)}.click()`);
    await page.until(`${PANEL}.querySelector("h2")?.textContent === "Two runs side by side"`);
    assert.match((await page.evaluate(`${PANEL}.textContent`)) as string, /method of measurement differs .*p50/);
    assert.equal(await page.evaluate(`${PANEL}.querySelectorAll(".worse, .better").length`), 0);
  };
  await withDashboard({ width: 1280, dark: false }, compare, upgraded);
});

test("runs on either side of an edit of their plan are not comparable", { skip }, async () => {
  const edited = HISTORY.map((suiteRun, i) => ({
    ...suiteRun,
    runs: suiteRun.runs.map((run) => ({ ...run, fingerprint: { id: i < 20 ? "a" : "b", keys: {} } })),
  }));
  const compare = async (page: Page): Promise<void> => {
    await page.evaluate(`${CELL(0, 30)}.click()`);
    await page.until(`!${PANEL}.hidden`);
    await page.evaluate(`${CELL(0, 1)}.click()`);
    await page.until(`${PANEL}.querySelector("h2")?.textContent === "Two runs side by side"`);
    assert.match((await page.evaluate(`${PANEL}.textContent`)) as string, /The plan changed between these runs/);
    assert.equal(await page.evaluate(`${PANEL}.querySelectorAll(".worse, .better").length`), 0);
  };
  await withDashboard({ width: 1280, dark: false }, compare, edited);
});

test("the grid of runs supports keyboard navigation and selection", { skip }, async () => {
  await withDashboard({ width: 1280, dark: true }, async (page) => {
    const press = (key: string): Promise<unknown> =>
      page.evaluate(
        `document.activeElement.dispatchEvent(new KeyboardEvent("keydown", { key: "${key}", bubbles: true }))`,
      );
    assert.equal(await page.evaluate(`document.querySelectorAll(".grid td[tabindex='0']").length`), 1);
    await page.evaluate(`document.querySelector(".grid td[tabindex='0']").focus()`);
    for (const key of ["ArrowDown", "ArrowLeft", "Enter"]) await press(key);
    await page.until(`${PANEL}.querySelector("h2")?.textContent === "steady on etcd@3.7.3"`);
    assert.equal(await page.evaluate(`document.activeElement === ${CELL(1, 2)}`), true);
    await press("Escape");
    await page.until(`${PANEL}.hidden`);
  });
});

test("in a 400-pixel window only the grid scrolls sideways, to its older suite runs", { skip }, async () => {
  await withDashboard({ width: 400, dark: false }, async (page) => {
    const latest = `${CELL(0, 1)}.getBoundingClientRect()`;
    assert.equal(await page.evaluate(`${latest}.left > 300 && ${latest}.right < 400`), true, "the latest is in view");
    await page.evaluate(
      `document.querySelectorAll("details").forEach((one) => one.open = true); ${CELL(0, 30)}.click()`,
    );
    await page.until(`!${PANEL}.hidden`);
    await page.evaluate(`${CELL(0, 1)}.click()`);
    await page.until(`${PANEL}.querySelector("h2")?.textContent === "Two runs side by side"`);
    await fitsItsWindow(page);
    const scrolling = `[...document.querySelectorAll(".scroll, pre, #chosen")].filter((one) => one.scrollWidth > one.clientWidth)`;
    assert.deepEqual(await page.evaluate(`${scrolling}.map((one) => one.firstElementChild?.className)`), ["grid"]);
  });
});

test("a chart's tooltip has the date, the label and each target's value", { skip }, async () => {
  await withDashboard({ width: 1280, dark: false }, async (page) => {
    await page.until(`document.querySelector("#chart-1 .canvas").tabIndex === 0`);
    await page.evaluate(
      `document.querySelector("#chart-1 .canvas").dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowLeft" }))`,
    );
    assert.match(
      String(await page.evaluate(`document.querySelector(".tip").textContent`)),
      /^18 Dec 2026 02:00 UTC rc39 ts \d.*etcd@3\.7\.3 \d/,
    );
  });
});

test("a phone's first screen reaches the command to run, after a failure and after a regression", {
  skip,
}, async () => {
  const regressed = HISTORY.map((suiteRun) => ({ ...suiteRun, exitCode: 0, runs: suiteRun.runs.slice(0, 1) }));
  const check = async (page: Page): Promise<void> => {
    const bottom = await page.evaluate(`document.querySelector(".lead pre").getBoundingClientRect().bottom`);
    assert.ok(Number(bottom) < 660, `${bottom}`);
    await fitsItsWindow(page);
  };
  for (const history of [HISTORY, regressed]) await withDashboard({ width: 390, dark: false }, check, history);
});
