/** The trend dashboard, written from generated histories. */

import assert from "node:assert/strict";
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import type { SuiteEntry, SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import { issueLinks } from "../../../../src/harness/report/dashboard/links.ts";
import { writeDashboard } from "../../../../src/harness/report/dashboard/write.ts";
import { appendSuiteRun, readSuiteHistory, SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import { withIssues } from "../../../../src/harness/stored/upgrade/facts.ts";
import { historyEvidence } from "../../../../src/harness/suite/result/against-history.ts";
import { decideSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { slowTest } from "../../../support/effort.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { HOSTILE } from "../example.ts";
import { plotsOf, textOf } from "../pages.ts";
import { onlyOwnScripts } from "../scripts-of-page.ts";
import { generatedHistory } from "./generated.ts";

function reportsWith(suiteRuns: readonly SuiteRun[]): string {
  const folder = temporaryFolder();
  writeFileSync(
    join(folder, SUITE_HISTORY_FILE),
    suiteRuns.map((suiteRun) => `${JSON.stringify(suiteRun)}\n`).join(""),
  );
  return folder;
}

function indexOf(suiteRuns: readonly SuiteRun[]): string {
  return readFileSync(writeDashboard(reportsWith(suiteRuns), readSuiteHistory), "utf8");
}

const MONTH = generatedHistory({ length: 60, plans: 7, metrics: 12, seed: 7, failures: 0.01 });
const MONTH_PAGE = indexOf(MONTH);

nightlyTest("a year of 30 runs per day with 30 metrics each is shown in full, in under 2 MB", () => {
  const year = generatedHistory({ length: 365, plans: 10, metrics: 30, seed: 7, failures: 0.01 });
  const page = indexOf(year);
  assert.ok(page.length < 2_000_000, `${page.length} bytes`);
  assert.equal(page.slice(page.indexOf('id="suite-runs"'), page.indexOf('id="chosen"')).split("<li>").length - 1, 365);
  assert.equal(page.split("<td class=f>").length - 1, failedRuns(year).length);
  assert.equal(
    page.split('<path class="curve" ').length - 1,
    32 * 3,
    "30 charts and those that only the head has, of 3 targets",
  );
  onlyOwnScripts(page);
});

function failedRuns(suiteRuns: readonly SuiteRun[]): SuiteRun["runs"] {
  return suiteRuns.flatMap(({ runs }) => runs.filter(({ outcome }) => outcome === "failed"));
}

test("suite runs are listed newest first, with the commands that reproduce their failures", () => {
  const page = MONTH_PAGE;
  const list = page.slice(page.indexOf('id="suite-runs"'), page.indexOf('id="chosen"'));
  const dates = [...list.matchAll(/<b>\w+ (\d+ \w+ \d+), 02:00 UTC<\/b>/g)].map(([, date]) =>
    Date.parse(`${date} UTC`),
  );
  assert.equal(dates.length, 60);
  assert.deepEqual(
    dates,
    [...dates].sort((a, b) => b - a),
  );
  const failed = failedRuns(MONTH);
  assert.ok(failed.length > 5);
  for (const { command } of failed) assert.ok(list.includes(`<pre>${command}</pre>`), command);
  const known = MONTH.flatMap(({ runs }) => runs.filter(({ outcome }) => outcome === "known"));
  for (const { command } of known) assert.equal(list.includes(command), false, "known failures are not listed");
});

test("the header shows the latest failures, since when they fail, and the known ones", () => {
  const head = MONTH_PAGE.split("<main>")[0] as string;
  assert.match(
    textOf(head),
    /FAIL.*2 acknowledged writes were lost.*In\s+writes on ts.*Failed in 3 suite runs, since Wed 16 Dec; last passed Tue 15 Dec.*\d+ unresolved regressions.*Next:.*faultline run writes --target ts/s,
  );
  assert.equal(head.includes("<h2>writes on ts"), false, "the failure is shown once");
  assert.match(
    head,
    /<details><summary>Known failures: 1 \(<a [^>]+>etcd issue 15247<\/a>\)<\/summary><article class="run known"><h2>bugs\/etcd-15247 on etcd@3.7.3/,
  );
});

test("the header names the previous build, and the page tells it from the baselines", () => {
  const [suiteRun] = generatedHistory({ length: 1, plans: 1, metrics: 1, seed: 7, failures: 0 }) as [SuiteRun];
  const previous = { target: "etcd=last/etcd", runs: [], pairs: [] };
  const page = indexOf([{ ...suiteRun, runs: suiteRun.runs.map((run) => ({ ...run, previous })) }]);
  assert.match(textOf(page.split("<main>")[0] as string), /Previous build: etcd=last\/etcd\./);
  assert.match(textOf(page), /Each baseline comes from earlier suite runs, and not from the previous build/);
  assert.doesNotMatch(MONTH_PAGE, /Previous build:/);
});

test("the grid and its legend say that their numbers are days", () => {
  assert.match(MONTH_PAGE, /<tr><th scope="col">day<\/th><th scope="col"[^>]*>\d+</);
  assert.match(MONTH_PAGE, /<b class="off">7<\/b>a suite run with/);
});

/** Daily runs of one plan on three targets, in which the p50 of `ts` has these values in milliseconds. */
function historyOf(values: readonly (number | "skipped")[]): SuiteRun[] {
  const history = generatedHistory({ length: values.length, plans: 1, metrics: 1, seed: 7, failures: 0 });
  return history.map((suiteRun, i) => {
    const value = values[i] ?? "skipped";
    const runs = suiteRun.runs.map((run): SuiteEntry => {
      if (run.target !== "ts") return run;
      if (value === "skipped") return { ...run, outcome: value, figures: [] };
      return { ...run, figures: run.figures.map((metric) => ({ ...metric, value: value * 1e6 })) };
    });
    return { ...suiteRun, machine: (history[0] as SuiteRun).machine, runs };
  });
}

test("the dashboard leads with a regression, and with its chart, until it is fixed or accepted", () => {
  const regressed = [...new Array(10).fill(2), 6, 6, 6];
  const headOf = (history: readonly SuiteRun[]): string => indexOf(history).split("<main>")[0] as string;
  const page = indexOf(historyOf(regressed));
  assert.match(
    page,
    /<h1>The suite passed, but has a regression: median put latency in steady rose from 2\.00 ms to 6\.00 ms.*id="chart-1".*<main>/s,
  );
  assert.match(page, /<h2>1 unresolved regression<.*Since Wed 16 Dec, on the same build.*href="#chart-1".*<main>/s);
  assert.match(page, /id="chart-1".*class="labels of-alerts"><i[^>]*><\/i><span[^>]*>3\.00 times ts</s);
  assert.match(page, /steady on ts\)<.*>2\.00 ms<.*>6\.00 ms<.*class="worse">3\.00 times</);
  assert.match(page, /`accepted`: \{ plan: steady, target: ts, metric: put\.steady\.p50, since: 2026-12-16T/);
  assert.match(headOf(historyOf([...regressed, "skipped"])), /1 unresolved regression/);
  assert.match(headOf(historyOf([...regressed, 2])), /<b>No unresolved regression\.<\/b> <\/p>/);
  const gate = { failsOnRegression: true, accepted: [{ since: "2026-12-16" }], thresholds: [] };
  assert.doesNotMatch(headOf(historyOf(regressed).map((one) => ({ ...one, gate }))), /\d unresolved regression/);
  const young = headOf(historyOf([2, 6]));
  assert.match(young, /3 of 3 metrics could not be checked/);
  assert.doesNotMatch(young, /No unresolved regression/);
});

test("a chart has a red line only for an unresolved regression, and says what became of the others", () => {
  const marksOf = (history: readonly SuiteRun[]): readonly string[] => {
    const page = indexOf(history);
    const charts = page.slice(0, page.indexOf('id="changes"'));
    const groups = [...charts.matchAll(/class="labels of-(alert|note)s">(.*?)<\/div>/gs)];
    // Rows of labels fill from the bottom.
    const marks = groups
      .toReversed()
      .flatMap(([, kind, labels = ""]) =>
        [...labels.matchAll(/<span[^>]*>([^<]*)/g)].map(([, label]) => `${kind}: ${label}`),
      );
    assert.equal(
      page.includes("1 unresolved regression"),
      marks.some((mark) => mark.startsWith("alert")),
    );
    assert.equal(page.includes("No unresolved regression"), !/<h1>[^<]*egression/.test(page));
    return marks;
  };
  const early = [2, 2, 2, 2, 3.2, 3.2, 3.2, 3.2, 3.2];
  assert.deepEqual(marksOf(historyOf(early.slice(0, -1))), []);
  assert.deepEqual(marksOf(historyOf(early)), ["alert: +60 % ts"]);
  assert.deepEqual(marksOf(historyOf([...early, 2])), ["note: +60 % ts (fixed)"]);
  assert.deepEqual(marksOf(historyOf([...early, 1.6, 1.6, 1.6])), ["note: +60 % ts (fixed)", "note: -50 % ts"]);
  for (const since of ["2026-12-14", "2026-12-18"]) {
    const gate = { failsOnRegression: true, accepted: [{ since }], thresholds: [] };
    const accepted = historyOf([...early, 3.2, 3.2, 3.2, 3.2]).map((one) => ({ ...one, gate }));
    const marks = marksOf(accepted.map((one, i) => ({ ...one, startedAt: `2026-12-${10 + i}T02:00:00.000Z` })));
    assert.deepEqual(marks, ["note: +60 % ts (accepted)"], since);
  }
  const moved = historyOf([...early, 3.2, 3.2, 3.2, 3.2]).map((one, i) =>
    i < early.length ? one : { ...one, machine: { ...one.machine, cpu: "another CPU" } },
  );
  assert.deepEqual(marksOf(moved), ["note: +60 % ts (no longer checked)"]);
});

test("the head, the grid, the charts and the list show labels, and the grid ends with the latest", () => {
  const history = historyOf([...new Array(10).fill(2), 6, 6, 6, "skipped"]).map((one, i) => ({
    ...one,
    label: `rc${i}`,
  }));
  const [head = "", grid = "", , list = ""] = indexOf(history).split(/<h2 id=/);
  assert.match(head, /label rc13 · <time>.* UTC<.*\[rc9\] and .*\[rc10\].*faultline bisect/s);
  assert.deepEqual(
    grid.match(/(?<=<span>)rc\d+/g),
    history.map(({ label }) => label),
  );
  assert.match(grid, /steady on ts<\/th>(<td class=p>✓){13}<td class=s>/);
  assert.match(head, /Latest: ts 6\.00 ms \[rc12\], etcd\S+ \S+ ms \[rc13\].* ts \[rc10\]/s);
  assert.match(list, /rc13.*rc0/s);
});

test("the head follows a stored outcome, and blames no build for a regression that the host explains", () => {
  const headingOf = (history: readonly SuiteRun[], failsOnRegression = true): string => {
    const latest = history.at(-1) as SuiteRun;
    const earlier = history.slice(0, -1);
    const evidence = historyEvidence(latest, { failsOnRegression, accepted: [], thresholds: [] }, earlier);
    return /<h1>(.*?)</.exec(indexOf([...earlier, decideSuiteRun(latest, [], evidence)]))?.[1] ?? "";
  };
  const values = [...new Array(10).fill(2), 6, 6, 6];
  assert.match(headingOf(historyOf(values)), /^Regression: median put latency/);
  assert.match(headingOf(MONTH), /^2 acknowledged writes were lost/);
  const onSlowHost = historyOf(values).map((one, i) => {
    const probes = [{ name: "cpu", beforeNs: values[i], afterNs: values[i], ratio: values[i] / 2 }];
    return { ...one, machine: { ...one.machine, probes } };
  });
  assert.match(headingOf(onSlowHost), /^Possible regression: /);
  assert.equal(headingOf(onSlowHost, false), "The suite nightly passed");
});

test("a known failure links to its issue, unless the tracker is unknown", () => {
  const linksOf = (headline: string) => issueLinks([withIssues({ headline })])?.markup.match(/(?<=href=")[^"]*/g) ?? [];
  const etcd = "https://github.com/etcd-io/etcd/issues";
  assert.deepEqual(linksOf("watch (known, issue #15220, https://bugs.test/7)"), [
    `${etcd}/15220`,
    "https://bugs.test/7",
  ]);
  assert.deepEqual(linksOf("matches etcd 18667, fixed in 3.7.0"), [`${etcd}/18667`]);
  assert.deepEqual(linksOf("revision 15220 at https://n1.test (known, issue 12, javascript:x)"), []);
  assert.ok(MONTH_PAGE.split("<main>")[0]?.includes(`href="${etcd}/15247"`));
});

slowTest("the status of every suite precedes the head of the latest", () => {
  const [passed] = historyOf([2]) as [SuiteRun];
  const page = indexOf([MONTH.at(-1) as SuiteRun, { ...passed, night: "20261218-020001-release", suite: "release" }]);
  assert.match(textOf(page.split("<header>")[0] as string), /PASS\s+release\s*FAIL\s+nightly/);
});

test("a change point names the versions around it, or the host if its probes changed too", () => {
  const page = MONTH_PAGE;
  const changes = page.slice(page.indexOf('id="changes"'), page.indexOf('id="suite-runs"'));
  assert.match(changes, /: ts, between etcd-ts 3\.7\.\d+ \(node v20\.19\.0\) and etcd-ts 3\.7\.\d+ /);
  assert.match(changes, /host speed changed: its cpu probe got slower/);
});

test("a suite run is marked noisy if a host probe was over 10% slower or faster", () => {
  const [suiteRun] = MONTH;
  assert.ok(suiteRun !== undefined);
  const marked = (ratio: number | null): string | undefined => {
    const probes = [{ name: "sync", beforeNs: 1e6, afterNs: 1e6, ratio }];
    return /speed changed: [^.]*sync (\d+ % \w+)/.exec(
      indexOf([{ ...suiteRun, machine: { ...suiteRun.machine, probes } }]),
    )?.[1];
  };
  assert.deepEqual([1.12, 0.88, 1.08, 0.93, null].map(marked), [
    "12 % slower",
    "14 % faster",
    undefined,
    undefined,
    undefined,
  ]);
});

slowTest("run reports are linked only if they still exist", () => {
  const folder = reportsWith(MONTH);
  const [kept, gone] = failedRuns(MONTH).slice(-2) as [SuiteRun["runs"][0], SuiteRun["runs"][0]];
  const path = join(folder, kept.report as string);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, "");
  const page = readFileSync(writeDashboard(folder, readSuiteHistory), "utf8");
  assert.ok(page.includes(`href="${kept.report}"`));
  assert.equal(page.includes(`href="${gone.report}"`), false);
});

slowTest("text from stores and suites is escaped", () => {
  const [suiteRun] = MONTH;
  assert.ok(suiteRun !== undefined);
  const runs = suiteRun.runs.map((run) => ({
    ...run,
    outcome: "failed" as const,
    plan: HOSTILE,
    target: HOSTILE,
    version: HOSTILE,
    headline: HOSTILE,
    command: HOSTILE,
    report: HOSTILE,
    figures: run.figures.map((metric) => ({ ...metric, name: HOSTILE })),
  }));
  const page = indexOf([
    {
      ...suiteRun,
      suite: HOSTILE.replaceAll("/", ""),
      headline: HOSTILE,
      faultlineVersion: HOSTILE,
      label: HOSTILE,
      exitCode: 2,
      runs,
    },
  ]);
  onlyOwnScripts(page);
  assert.equal(/<script>alert|<b>bold/.test(page), false);
  assert.match(page, /&lt;script&gt;alert/);
});

test("the dashboard handles an empty history, a torn line and a single suite run", () => {
  const folder = reportsWith([]);
  assert.match(readFileSync(writeDashboard(folder, readSuiteHistory), "utf8"), /No suite runs yet/);
  appendFileSync(join(folder, SUITE_HISTORY_FILE), '{"format":1,"nig');
  appendSuiteRun(folder, MONTH[0] as SuiteRun);
  const page = readFileSync(writeDashboard(folder, readSuiteHistory), "utf8");
  assert.match(page, /Skipped lines of history.jsonl \(corrupt, or written by a newer faultline\): 1\./);
  assert.equal(page.slice(page.indexOf('id="suite-runs"'), page.indexOf('id="chosen"')).split("<li>").length - 1, 1);
});

test("a first suite run says that its failure is new, and is marked if the host changed during it", () => {
  const first = MONTH.at(-1) as SuiteRun;
  const probes = [{ name: "cpu", beforeNs: 10, afterNs: 15, ratio: null }];
  const page = indexOf([{ ...first, machine: { ...first.machine, probes } }]);
  assert.match(page, /<h1>2 acknowledged .*writes on ts.*New failure; it has never passed/s);
  assert.match(page, /class="off" title="host speed changed: cpu 50 % slower/);
  const [plot] = plotsOf(page);
  assert.deepEqual(plot?.kind === "lines" && [plot.dots, plot.halos?.points.length], [true, 3]);
});

test("ordinary runs and other results are indexed, newest first, with or without a suite", () => {
  for (const suiteRuns of [[], MONTH.slice(-1)]) {
    const folder = reportsWith(suiteRuns);
    const ofSuite = suiteRuns.map(({ night }) => `${night}/2026-a`);
    for (const run of ["2026-b", "out/2026-c #<b>", "2026-a", ...ofSuite])
      cpSync("test/harness/report/released-run", join(folder, run), { recursive: true });
    for (const file of ["2026-a/verdict.json", "out/2026-c #<b>/report.html", "out/capacity.html"])
      writeFileSync(join(folder, file), "{");
    const [, list = ""] = readFileSync(writeDashboard(folder, readSuiteHistory), "utf8").split(
      /<div class="other-runs">|<\/main>/,
    );
    const runs = [...textOf(list).matchAll(/(\S*2026-[a-c]\b).*?(PASS|Cannot be read)/g)];
    assert.deepEqual(
      runs.map((match) => match.slice(1).join(" ")),
      ["out/2026-c PASS", "2026-b PASS", "2026-a Cannot be read"],
    );
    assert.deepEqual(list.match(/(?<=href=")[^"]*/g), ["out/2026-c%20%23%3Cb%3E/report.html", "out/capacity.html"]);
  }
});

test("a killed run is indexed before it has a verdict", () => {
  const folder = reportsWith([]);
  cpSync("test/harness/run/killed-run", join(folder, "2026-a"), { recursive: true });
  assert.match(
    textOf(readFileSync(writeDashboard(folder, readSuiteHistory), "utf8")),
    /2026-a\s*Still running, or killed/,
  );
});
