/** The HTML report of a run: escaping, content, order of sections, and interactive charts in Chromium. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { amendVerdict } from "../../../src/harness/checks/verdict.ts";
import { writeEvents, writePlan, writeSamples, writeVerdict } from "../../../src/harness/history/run-files.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { OperationClass } from "../../../src/harness/model/operations.ts";
import { charts } from "../../../src/harness/report/charts.ts";
import { formatDuration, formatRate, formatShare } from "../../../src/harness/report/format.ts";
import { embeddedJson, html } from "../../../src/harness/report/html.ts";
import { tiles } from "../../../src/harness/report/sections.ts";
import { writeReport } from "../../../src/harness/report/write.ts";
import { exampleRun, HOSTILE } from "./example.ts";
import { inBrowser, NO_BROWSER } from "./in-browser.ts";
import { onlyOwnScripts } from "./scripts-of-page.ts";

const folders: string[] = [];
after(() => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
});

async function report(text = exampleRun().verdict.headline): Promise<string> {
  return await render(exampleRun(text));
}

async function render(run: ReturnType<typeof exampleRun>): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-report-"));
  folders.push(folder);
  writePlan(folder, run.plan);
  writeEvents(folder, run.events);
  writeSamples(folder, run.samples);
  writeVerdict(folder, run.verdict);
  return await writeReport(folder);
}

test("a template escapes every value that is not Html", () => {
  assert.equal(html`<p>${HOSTILE}</p>`.markup.includes("<script>"), false);
  assert.equal(html`<p>${"a&b"} ${3} ${null} ${html`<b>${"<"}</b>`}</p>`.markup, "<p>a&amp;b 3  <b>&lt;</b></p>");
  assert.equal(embeddedJson({ a: HOSTILE }).markup.includes("<"), false);
  assert.deepEqual(JSON.parse(embeddedJson({ a: `${HOSTILE}\u2028` }).markup), { a: `${HOSTILE}\u2028` });
});

test("hostile keys, values and log lines are escaped, and cannot add or close a script element", async () => {
  const page = readFileSync(await report(HOSTILE), "utf8");
  onlyOwnScripts(page);
  assert.equal(/<script>alert|<b>bold/.test(page), false);
});

test("a warning of the outcome is in the page's header", async () => {
  const run = exampleRun();
  const verdict = amendVerdict(run.verdict, [{ subject: "error rate of put", kind: "warning", summary: "unchecked" }]);
  const [header = ""] = readFileSync(await render({ ...run, verdict }), "utf8").split("</header>");
  assert.ok(header.includes('<p class="warning">unchecked</p>'));
});

test("every chart is embedded as static SVG that uses the page's colours", async () => {
  const page = readFileSync(await report(), "utf8");
  const run = exampleRun();
  const all = charts(run.samples, run.events);
  assert.deepEqual(
    all.map((chart) => chart.id),
    ["throughput", "latency", "errors", "distribution-before", "distribution-during", "distribution-after"],
  );
  for (const { id } of all) {
    const svg = new RegExp(`data-chart="${id}"><svg[\\s\\S]*?</svg>`).exec(page)?.[0] ?? "";
    assert.ok(svg.includes("var(--get-serializable)"), `${id} plots its classes`);
    assert.ok(svg.includes("currentColor"), `${id} inherits the page's text colour`);
    assert.equal(/="(black|#000|#000000)"/.test(svg), false, `${id} has no hard-coded black`);
    assert.ok(page.includes(`id="spec-${id}"`));
  }
  assert.ok(page.length < 900_000, `the page stays small (${page.length})`);
});

test("if no request succeeded the report warns at the top, and its charts still have axis labels", async () => {
  const run = exampleRun();
  const refused = { ok: 0, failed: 50, p50Ns: null, p99Ns: null };
  const samples = { ...run.samples, series: run.samples.series.map((point) => ({ ...point, ...refused })) };
  const silentPhases = [{ phase: "steady", requests: 900, answered: 0, reason: "no space" }];
  const page = readFileSync(await render({ ...run, samples, verdict: { ...run.verdict, silentPhases } }), "utf8");
  const warning = page.indexOf(
    "None of 900 requests succeeded in phase &quot;steady&quot;; most frequent error: no space",
  );
  assert.ok(warning > 0 && warning < page.indexOf('class="tiles"'), "before any metric");
  const axes = [...page.matchAll(/aria-label="Y-axis titled '([^']*)'[^"]* from (\S+) to (\S+)"/g)];
  assert.equal(axes.length, 6);
  const number = (text = ""): number => Number.parseFloat(text.replaceAll(",", ""));
  for (const [, title, from, to] of axes) assert.ok(number(to) > number(from), `${title}: ${from} to ${to}`);
});

test("thresholds come first, then checks, charts, fault effects and intervals", async () => {
  const run = exampleRun();
  const threshold = { text: "put.steady.p99 < 50ms", figure: "put.steady.p99", comparison: "<", limit: 5e7 } as const;
  const thresholds = [{ ...threshold, verdict: "met", value: 4e7, unit: "ns", samples: 2000 } as const];
  const measured: RunEvent = {
    atNs: 23e9,
    kind: "fault-measured",
    fault: "partition",
    figures: [
      { name: "held back", value: 1_250_000, unit: "bytes" },
      { name: "new leader after", value: 1.4e9, unit: "ns" },
    ],
  };
  const page = readFileSync(
    await render({ ...run, events: [...run.events, measured], verdict: { ...run.verdict, thresholds } }),
    "utf8",
  );
  const places = ["thresholds", "checks", "throughput", "faults", "intervals"].map((id) => page.indexOf(`id="${id}"`));
  assert.ok(
    places.every((place, i) => place > (places[i - 1] ?? 0)),
    `${places}`,
  );
  assert.match(page, /<td>partition<\/td><td>16\.000 s<\/td><td>5\.00 s<\/td>/);
  assert.match(page, /blocked <b>1\.25 MB<\/b> · new leader after <b>1\.40 s<\/b>/);
});

test("metrics from a noisy host are marked indicative only, and stale serializable reads are not a failure", async () => {
  const run = exampleRun();
  const pageWith = async (p99Ns: number): Promise<string> => {
    const samples = { ...run.samples, startLag: { ...run.samples.startLag, p99Ns } };
    return readFileSync(
      await render({ ...run, samples, verdict: { ...run.verdict, verdict: "valid", checks: [] } }),
      "utf8",
    );
  };
  const busy = await pageWith(13e6);
  assert.match(busy, /indicative only<\/span>/);
  assert.match(busy, /These metrics are indicative only \(scheduling delay p99 13\.0 ms\)/);
  const quiet = await pageWith(1e6);
  assert.equal(quiet.includes("indicative only"), false);
  assert.equal(run.verdict.serializableAsLinearizable, "invalid");
  assert.equal(quiet.includes('class="badge invalid"'), false);
  assert.match(quiet, /some of them were not linearizable/);
});

test("a run that only reads ranges makes no claim about write outages", () => {
  const run = { ...exampleRun(), leases: null };
  const tilesOf = (name: OperationClass): string => {
    const windows = run.samples.windows.map((window) => ({
      ...window,
      classes: window.classes.filter((one) => one.class === name),
    }));
    return tiles({ ...run, samples: { ...run.samples, windows, outage: null } }).markup;
  };
  assert.match(tilesOf("put"), /write outage/);
  assert.doesNotMatch(tilesOf("range"), /write outage/);
});

test("numbers are rounded for display, and absent ones shown as a dash", () => {
  assert.equal(formatDuration(null), "–");
  assert.equal(formatDuration(312_400), "312 µs");
  assert.equal(formatDuration(4_210_000), "4.21 ms");
  assert.equal(formatDuration(1_254_000_000), "1.25 s");
  assert.equal(formatRate(12345.6), "12,346/s");
  assert.equal(formatShare(1, 1_000_000), "<0.01 %");
  assert.equal(formatShare(0, 0), "–");
});

test("Chromium opens the report from disk without errors, and a chart becomes interactive on hover", {
  skip: NO_BROWSER,
}, async () => {
  await inBrowser(await report(HOSTILE), { width: 1280, dark: false }, async (page) => {
    assert.equal(await page.evaluate("document.querySelectorAll('.chart svg').length"), 6);
    await page.evaluate("document.querySelector('#throughput .chart').scrollIntoView({ block: 'center' })");
    const hover = async (selector: string): Promise<void> => {
      const [x, y] = (await page.evaluate(
        `(({ x, y, width, height }) => [x + width / 2, y + height / 2])(document.querySelector("${selector}").getBoundingClientRect())`,
      )) as [number, number];
      await page.movePointer(x, y);
    };
    await hover("#throughput .chart");
    await page.until("document.querySelector('#throughput [data-live=true] svg') !== null");
    // The fault's band, whose position depends on the width of the legend.
    await hover("#throughput .mark-rect path");
    await page.until("document.querySelector('.tip') !== null");
    const shots = process.env["FAULTLINE_SCREENSHOTS"];
    if (shots !== undefined) writeFileSync(join(shots, "report-live.png"), await page.screenshot());
  });
});

test("labels of leader changes in quick succession are shortened to fit", async () => {
  const run = exampleRun();
  const [startNs, endNs] = [run.samples.windows[0]?.startNs ?? 0, run.samples.windows.at(-1)?.endNs ?? 0];
  const leaders = [0.1, 0.3, 0.35, 0.351].map((share, i): RunEvent => {
    return { atNs: Math.round(startNs + share * (endNs - startNs)), kind: "leader", member: `m${i}`, term: i };
  });
  const events = [...run.events.filter(({ kind }) => kind !== "leader"), ...leaders];
  const page = readFileSync(await render({ ...run, events }), "utf8");
  const svg = /data-chart="throughput"><svg[\s\S]*?<\/svg>/.exec(page)?.[0] ?? "";
  assert.deepEqual(svg.match(/(?<=>)m\d[^<]*(?=<\/text>)/g), ["m0 leads term 0", "m1", "m3 leads term 3"]);
});
