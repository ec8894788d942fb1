/** What the dashboard says of each night, and that its links and those of the nights' pages lead somewhere. */
import assert from "node:assert/strict";
import fs, { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { evidenceOf } from "../../../../src/harness/model/outcome.ts";
import { relinkPage } from "../../../../src/harness/report/dashboard/back-links.ts";
import { writeDashboard } from "../../../../src/harness/report/dashboard/write.ts";
import { htmlDocument } from "../../../../src/harness/report/document/document.ts";
import { html } from "../../../../src/harness/report/document/html.ts";
import { drawPlot } from "../../../../src/harness/report/plot/draw.ts";
import { writeRunReport } from "../../../../src/harness/run/report.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import { mergeFolders } from "../../../../src/harness/suite/folder/merge-folders.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { slowTest } from "../../../support/effort.ts";
import { fakeSuiteRunner } from "../../suite/fake-runner.ts";
import { plotsOf, textOf } from "../pages.ts";
import { addPages, measuring, quiet, runNights, stalledAt, trackingSuite } from "./nights.ts";
import { runPaired } from "./paired-history.ts";

function indexIn({ reports }: { readonly reports: string }): string {
  return readFileSync(join(reports, "index.html"), "utf8");
}

function headlineIn(page: string): string | undefined {
  return /<h1>(.*?)<\/h1>/.exec(page)?.[1];
}

/** The files that a page links to, also from the points of its charts. */
function linkedFiles(path: string): readonly string[] {
  const page = readFileSync(path, "utf8");
  const hrefs = page.split("<script>")[0].match(/(?<=href=")(?!data:)[^"#]+/g) ?? [];
  const points = plotsOf(page).flatMap(({ links = [] }) => links.map(({ href }) => href));
  return [...new Set([...hrefs, ...points])].map((href) => join(dirname(path), decodeURIComponent(href)));
}

test("a suspected regression is the headline, and its night keeps the warning", async (t) => {
  const fake = fakeSuiteRunner(t);
  const slow = (await runNights(fake, [...quiet(12), 26])).at(-1);
  assert.match(headlineIn(indexIn(fake)), /^Suspected regression: p99 put latency in steady rose from 2\.01 ms to 26/);
  assert.doesNotMatch(indexIn(fake), /No unresolved regression/);
  await runNights(fake, [2]);
  const history = join(fake.reports, SUITE_HISTORY_FILE);
  const current = readFileSync(history, "utf8");
  const released = current.replaceAll(/"suspected":\[.*?\],?/g, "").replaceAll(",}", "}");
  assert.notEqual(released, current);
  for (const lines of [current, released]) {
    writeFileSync(history, lines);
    const page = readFileSync(writeDashboard(fake.reports, readSuiteHistory), "utf8");
    assert.equal(headlineIn(page), "The suite own passed");
    const [item] = page.split(`<li id="run-${slow.night}">`)[1].split("<li");
    assert.match(item, new RegExp(`class="warning">Far from its baseline.* 26\\.0 ms.*href="${slow.runs[0].report}"`));
    assert.match(page, /(<td class=p>✓){12}<td class=w>!<td class=p>/);
  }
});

test("a value of a stalled run is drawn apart, and enters no baseline", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runNights(fake, [stalledAt(300)]);
  assert.match(textOf(indexIn(fake)), /Latest: ts ~300 ms \(~ the host stalled\)/);
  const stalled = (await runNights(fake, [2, 2, stalledAt(320)])).at(-1);
  const page = indexIn(fake);
  assert.match(textOf(page), /~320 ms\s*2\.00 ms.*the host stalled, so the value enters no baseline/s);
  const valuesOf = (name: string) =>
    plotsOf(page)[0]
      .series.find(({ label }) => label === name)
      .points.flatMap(([, value]) => value ?? []);
  assert.deepEqual([...valuesOf("ts"), "apart", ...valuesOf("host stalled")], [2e6, 2e6, "apart", 3e8, 3.2e8]);
  assert.deepEqual(suiteRunResult(stalled, fake.reports, fake.reports, readSuiteHistory).exported, []);
  await runNights(fake, [stalledAt(320), stalledAt(320), 2]);
  assert.match(textOf(indexIn(fake)), /on ts\)\s*2\.00 ms\s*2\.00 ms\s*0 %/);
});

test("a marked value of a run that passed is marked in the chart, and so is a threshold's baseline", async (t) => {
  const fake = fakeSuiteRunner(t);
  const qualifiers = [{ kind: "host-stall", isMostOfInterval: false }];
  const marked = { figures: measuring(8).figures.map((metric) => ({ ...metric, qualifiers })) };
  const threshold = "thresholds: [put.steady.p99 < baseline + 50%]";
  const resultOf = ({ outcome }) =>
    evidenceOf(outcome).find(({ subject }) => subject.includes("baseline + 50%")).summary;
  assert.match(resultOf((await runNights(fake, [marked, 2], threshold)).at(-1)), /met with .*baseline ~8\.00 ms/);
  const labels = plotsOf(indexIn(fake))[0].series.map(({ label }) => label);
  assert.deepEqual(labels, ["ts", "~baseline", "~ may be distorted"]);
  assert.match(resultOf((await runNights(fake, [2, 2, 2, 2, 4], threshold)).at(-1)), /missed with .*baseline 2\.00 ms/);
});

test("a pass against the previous build says by how much, and no caveat of another run qualifies that", async (t) => {
  const fake = fakeSuiteRunner(t);
  const more = "plans: [{ plan: steady, metrics: [put.steady.p99] }]";
  const suiteRun = await runPaired(fake, [{ cpu: 0.999, noise: 0, more, qualifiers: [{ kind: "generator-late" }] }]);
  const answer = "No regression against the previous build: CPU per request changed by -0.1 %";
  const page = indexIn(fake);
  assert.equal(headlineIn(page), answer);
  assert.ok(
    suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory).headline.startsWith(
      `${answer}; 2 of 2 passed`,
    ),
  );
  assert.doesNotMatch(page, /Caveat: /);
  assert.match(textOf(page.split("Latest metrics")[1]), /^[^~]*~5\.00 ms\s*none yet\s*the load generator was late/);
  const charts = plotsOf(page).map(({ title, caption }) => `${title} ${caption}`);
  assert.deepEqual(charts, [...new Set(charts)], "no chart appears twice");
});

test("the caveats of a suspected metric are in the head", async (t) => {
  const fake = fakeSuiteRunner(t);
  const late = (ms: number) => ({ figures: [{ ...measuring(ms).figures[0], qualifiers: [{ kind: "all-cores" }] }] });
  await runNights(fake, [...quiet(8), late(2)]);
  assert.doesNotMatch(indexIn(fake), /Caveat: /);
  await runNights(fake, [late(26)]);
  assert.match(indexIn(fake), /Caveat: .*the run used all cores/);
});

slowTest("no link is dead after retention, even if the suite run that deleted a night is interrupted", async (t) => {
  const fake = fakeSuiteRunner(t);
  const keep = "keep: { suiteRuns: 2 }";
  const nights = await runNights(fake, quiet(3), keep);
  const linked = () => linkedFiles(join(fake.reports, "index.html")).toSorted();
  const reports = nights.map(({ runs }) => join(fake.reports, runs[0].report));
  assert.deepEqual(linked(), reports.slice(1));
  await fake.run(await trackingSuite(keep), (_run, _count, stop) => {
    stop("SIGTERM");
    return measuring(2);
  });
  assert.equal(existsSync(reports[1]), false);
  assert.deepEqual(linked(), reports.slice(2));
});

test("a page links to its own night: once, after it is written again, and after a merge", async (t) => {
  const [shard, merged] = [fakeSuiteRunner(t), fakeSuiteRunner(t)];
  const nights = await runNights(shard, [2]);
  await addPages(shard, nights);
  const assertLinked = ({ reports }, { night, runs }): void => {
    const path = join(reports, runs[0].report);
    const lines = readFileSync(path, "utf8").match(/<nav id="suite-run".*?<\/nav>/g);
    assert.equal(lines.length, 1);
    assert.ok(lines[0].includes(`#run-${night}">Suite own, Thu 1 Jan 2026, 02:00 UTC<`), lines[0]);
    assert.deepEqual(linkedFiles(path), [join(reports, "index.html")]);
    assert.deepEqual(linkedFiles(join(reports, "index.html")), [path]);
  };
  const path = join(shard.reports, nights[0].runs[0].report);
  const { ino } = statSync(path);
  writeDashboard(shard.reports, readSuiteHistory);
  assert.equal(statSync(path).ino, ino, "a page that has its link is left alone");
  relinkPage(await writeRunReport(dirname(path)));
  assertLinked(shard, nights[0]);
  const beside = join(nights[0].night, "beside.html");
  writeFileSync(join(shard.reports, beside), "a page of the user's");
  const result = mergeFolders([shard.reports], merged.reports, Infinity, readSuiteHistory);
  assertLinked(merged, result);
  const copy = join(merged.reports, result.night, "machine-1/beside.html");
  assert.equal(readFileSync(copy, "utf8"), "a page of the user's");
});

const PAGE = htmlDocument({ title: "A run", style: "", body: html`<p>µs</p>`, script: null });
const LINK = /<nav id="suite-run".*?<\/nav>/;

slowTest("the link changes nothing else in a page, and nothing in a foreign or read-only one", async (t) => {
  const fake = fakeSuiteRunner(t);
  const [{ night }] = await runNights(fake, [2]);
  const pathOf = (name: string): string => join(fake.reports, night, `${name}.html`);
  const edited = Buffer.concat([Buffer.from(PAGE), Buffer.from("café", "latin1")]);
  const foreign = `<!doctype html><head><meta content="default-src 'none'; img-src *"></head><body>mine`;
  writeFileSync(pathOf("edited"), edited, { mode: 0o600 });
  writeFileSync(pathOf("foreign"), foreign);
  writeFileSync(pathOf("read-only"), PAGE, { mode: 0o444 });
  writeDashboard(fake.reports, readSuiteHistory);
  const linked = readFileSync(pathOf("edited"), "latin1");
  assert.match(linked, LINK);
  assert.equal(linked.replace(LINK, ""), edited.toString("latin1"));
  assert.equal(statSync(pathOf("edited")).mode & 0o777, 0o600);
  assert.equal(readFileSync(pathOf("foreign"), "utf8"), foreign);
  assert.equal(readFileSync(pathOf("read-only"), "utf8"), PAGE);
});

test("an earlier page that cannot be written stays whole, and costs neither the verdict nor other links", async (t) => {
  const fake = fakeSuiteRunner(t);
  const [{ night }] = await runNights(fake, [2]);
  const folder = join(fake.reports, night);
  const [large, small] = [join(folder, "a.html"), join(folder, "b.html")];
  writeFileSync(large, `${PAGE}too large`);
  writeFileSync(small, PAGE);
  const names = readdirSync(folder);
  const write = fs.writeFileSync;
  const fullDisk = t.mock.method(fs, "writeFileSync", (path, data, options) => {
    if (!String(data).endsWith("too large")) return write(path, data, options);
    write(path, "half", options);
    throw Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC", errno: -28, syscall: "write" });
  });
  syncBuiltinESMExports();
  const [next] = await runNights(fake, [2]).finally(() => {
    fullDisk.mock.restore();
    syncBuiltinESMExports();
  });
  assert.equal(next.outcome.status, "PASS");
  assert.equal(readFileSync(large, "utf8"), `${PAGE}too large`);
  assert.match(readFileSync(small, "utf8"), LINK);
  assert.deepEqual(readdirSync(folder), names);
  writeDashboard(fake.reports, readSuiteHistory);
  assert.match(readFileSync(large, "utf8"), LINK);
});

slowTest("suite runs that are seconds or minutes apart have distinct labels", async (t) => {
  const plot = { id: "", title: "", kind: "lines", unit: "ns", series: [] };
  for (const seconds of [10, 45, 100, 170, 181, 240, 500, 3000]) {
    const axis = { id: "", unit: "date", from: 20_000.3, to: 20_000.3 + seconds / 86_400 };
    const labels = drawPlot(plot, axis, { ...axis, log: false }).markup.match(/\d\d:[\d:]+/g);
    assert.ok(labels.length > 1 && new Set(labels).size === labels.length, `${seconds} s: ${labels}`);
  }
  const fake = fakeSuiteRunner(t);
  for (const minute of [0, 2]) {
    fake.startMs = Date.UTC(2026, 0, 1, 2, minute);
    await runNights(fake, [2]);
  }
  assert.match(textOf(indexIn(fake)), /day\s*1\s*time \(UTC\)\s*02:00\s*02:02/);
});
