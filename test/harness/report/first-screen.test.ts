/** What a run's page begins with, for each outcome. */
import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { mean } from "../../../src/base/sum.ts";
import { resultOf } from "../../../src/commands/run/result.ts";
import { checkDocument } from "../../../src/commands/run/verdict-document.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { amendVerdict } from "../../../src/harness/checks/verdict.ts";
import { DOUBTS } from "../../../src/harness/model/doubts.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { ABOUT_RUN, about, type Evidence, failuresIn } from "../../../src/harness/model/outcome.ts";
import type { Timeline } from "../../../src/harness/model/samples.ts";
import { firstScreen } from "../../../src/harness/report/run/first-screen.ts";
import { loadedSpans } from "../../../src/harness/report/run/panels/groups.ts";
import { deliveryPlots } from "../../../src/harness/report/run/panels/plots.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { writeServer } from "../../../src/harness/stored/run-files.ts";
import { folderOf, headerOf, pageOf, plotsOf, sectionOf, textOf } from "./pages.ts";
import { failedCheck, partitionedRun, S, STALE_READ, withSides } from "./partitioned-run.ts";
import { runOf, type TimedEffect } from "./service/random-run.ts";

const RECORDED = partitionedRun([failedCheck("watch", [], { verdict: "valid" })]);
const PASSED = { ...RECORDED, records: [] };
const VIOLATED = { ...partitionedRun([failedCheck("linearizable", [STALE_READ])]), records: [] };
const CRASH: Evidence = { ...ABOUT_RUN, kind: "crash", summary: "n2 crashed" };

function runWith(...evidence: readonly Evidence[]): typeof PASSED {
  return { ...PASSED, verdict: amendVerdict(PASSED.verdict, evidence) };
}

/** The mean of each line's points between two seconds of the run; null for a gap. */
function levelsOf(markup: string, id: string, from: number, to: number): Record<string, number | null> {
  const plot = plotsOf(markup).find((one) => one.id === id);
  assert.equal(plot?.kind, "lines");
  const levels = plot.series.map(({ label, points }) => {
    const values = points.flatMap(([ns, value]) => (ns > from * S && ns < to * S ? (value ?? []) : []));
    return [label, values.length === 0 ? null : Number(mean(values).toPrecision(2))];
  });
  return Object.fromEntries(levels);
}

test("a pass begins with its plan, its verdict, what it measured, its charts, and why it accepts errors", async () => {
  const run = withSides(RECORDED);
  const header = headerOf(
    await pageOf({ ...run, plan: { ...run.plan, name: "<cut>", description: "Reads & writes." } }),
  );
  assert.match(
    textOf(header),
    /^<cut> Reads & writes\. .* PASS All consistency checks passed\. No violation in .* a linearizable read .* During partition, .* Writes paused .* Error rate .* Acceptable, because all errors came during a fault/,
  );
  assert.deepEqual(
    plotsOf(header).map(({ id }) => id),
    ["get-linearizable-mean", "get-serializable-mean", "get-linearizable-rate", "put-rate"].map(
      (id) => `leading-${id}`,
    ),
  );
  const [linearizable, serializable] = plotsOf(header);
  assert.ok(linearizable.covers.length === 2, "the two read modes share a scale");
  assert.deepEqual(linearizable.covers, serializable.covers);
  assert.doesNotMatch(header, /<table/);
});

test("the panels show what the fault did to each read mode and to writes, on each side", async () => {
  const panels = sectionOf(await pageOf(withSides(RECORDED)), "sides");
  assert.deepEqual(panels.match(/(?<="panel"><h3>)[^<]+/g), ["linearizable get", "serializable get", "put"]);
  // Each member gets a third of 160 puts and 80 serializable reads per second. A put takes 6 ms on average.
  assert.deepEqual(levelsOf(panels, "put-rate", 2, 5), { "n1 (hit by the fault)": 53, "the others": 53 });
  assert.deepEqual(levelsOf(panels, "put-rate", 6.5, 8), { "n1 (hit by the fault)": 0, "the others": 53 });
  assert.deepEqual(levelsOf(panels, "put-mean", 6.5, 8), { "n1 (hit by the fault)": null, "the others": 6e6 });
  assert.deepEqual(levelsOf(panels, "get-serializable-rate", 5, 8), { "n1 (hit by the fault)": 27, "the others": 27 });
  assert.match(textOf(panels), /n1 \(hit by the fault\) the others new leader partition: /);
});

/** The panels of a simulated run in which n1 leads. */
async function panelsUnder(...faults: readonly TimedEffect[]): Promise<string> {
  const { plan, events, samples, verdict } = runOf({ faults, mix: { put: 1 } });
  const { environment, startedAt } = PASSED.samples;
  const stored = { ...samples, environment, startedAt };
  return sectionOf(
    await pageOf({ plan: { ...PASSED.plan, ...plan }, events, samples: stored, verdict, records: [] }),
    "sides",
  );
}

/** Which lines of the chart of puts are above 0. */
function servingIn(panels: string, from: number, to: number): Record<string, boolean | null> {
  const levels = Object.entries(levelsOf(panels, "put-rate", from, to));
  return Object.fromEntries(levels.map(([label, level]) => [label, level === null ? null : level > 0]));
}

test("the end of a cut link that goes on serving shares its line with the member that was not hit", async () => {
  const cuts = [
    ["n1", "n2"],
    ["n2", "n1"],
  ] as const;
  const panels = await panelsUnder({ name: "cut", members: ["n1", "n2"], cuts, from: 2, to: 8 });
  assert.deepEqual(servingIn(panels, 3, 7), { n2: false, "n1 and n3": true });
});

test("members that the faults stop at different times each have their own line", async () => {
  const panels = await panelsUnder(
    { name: "first", members: ["n2"], down: ["n2"], from: 1, to: 9 },
    { name: "second", members: ["n3"], withoutClients: ["n3"], from: 3, to: 6 },
  );
  assert.deepEqual(servingIn(panels, 3.3, 5.7), { n2: false, n3: false, n1: true });
  assert.deepEqual(servingIn(panels, 6.3, 7.7), { n2: false, n3: true, n1: true });
});

test("a fault on all members does not hide the member that a fault within it has stopped", async () => {
  const panels = await panelsUnder(
    { name: "all", members: ["n1", "n2", "n3"], from: 1, to: 11 },
    { name: "kill", members: ["n2"], down: ["n2"], from: 4, to: 8 },
  );
  assert.deepEqual(servingIn(panels, 5, 7), { "n2 (hit by a fault)": false, "the others": true });
});

test("a panel's line goes on into the next phase, unless the load paused", () => {
  const buckets = [0, 1.03, 5].map((at) => ({ startNs: at * S, endNs: (at + 1) * S, watch: { n1: { ok: 7 } } }));
  const group = { label: "all", colour: "", members: ["n1"] };
  const [rate] = deliveryPlots({ buckets } as unknown as Timeline, [group]);
  assert.deepEqual(
    rate?.series[0]?.points.map(([, value]) => value),
    [7, 7, null, 7],
  );
});

test("a rate per member counts a member only from its promotion until the load leaves it", () => {
  const joining = [
    { atNs: 1 * S, kind: "member-added", member: "n2", isLearner: true },
    { atNs: 2.5 * S, kind: "member-promoted", member: "n2" },
  ];
  assert.equal(loadedSpans(joining).get("n2")?.startNs, 1 * S, "a learner that is not drained has load");
  const spans = loadedSpans([
    { atNs: 1 * S, kind: "fault-stepped", fault: "upgrade", member: "n2", standing: "outside", isDrained: true },
    ...joining,
    { atNs: 3.5 * S, kind: "fault-stepped", fault: "upgrade", member: "n1", standing: "changing", isDrained: true },
    { atNs: 5 * S, kind: "member-removed", member: "n1" },
  ]);
  const buckets = [8, 8, 12, 12, 8, 8].map((ok, at) => {
    const watch = { n1: { ok: at < 3 ? ok : 0 }, n2: { ok: at < 3 ? 0 : ok } };
    return { startNs: at * S, endNs: (at + 1) * S, watch };
  });
  const group = { label: "all", colour: "", members: ["n1", "n2"] };
  const [rate] = deliveryPlots({ buckets } as unknown as Timeline, [group], spans);
  assert.deepEqual(
    rate?.series[0]?.points.map(([, value]) => value),
    [8, 8, 8, 8, 8, 8],
  );
});

test("the verdict and the header name the build of each upgrade that began", async () => {
  const partition = { name: "partition", phase: "steady", atMs: 3000, durationMs: 3000 };
  const faults = [
    { ...partition, name: "never", fault: { kind: "upgrade", to: "etcd@3.7.5" } },
    { ...partition, fault: { kind: "upgrade", to: "etcd@3.6.14" } },
  ];
  const otherBuilds = ["3.7.5", "3.6.14"].map((version) => ({ version, commit: null, dirty: false }));
  const environment = { ...PASSED.samples.environment, buildName: "etcd 3.5.33", otherBuilds };
  const injected = PASSED.events.find(({ kind }) => kind === "fault-injected");
  const step = { atNs: injected.atNs, kind: "fault-stepped", fault: "partition", member: "n1", standing: "changing" };
  const events = PASSED.events.flatMap((event) =>
    event === injected ? [event, { ...event, fault: "never" }, step] : event,
  );
  const run = { ...PASSED, events, plan: { ...PASSED.plan, faults }, samples: { ...PASSED.samples, environment } };
  const reportPath = await writeReport(await folderOf(run));
  assert.match(textOf(headerOf(readFileSync(reportPath, "utf8"))), /, then on 3\.6\.14 · /);
  const { proof } = resultOf({ ...run, leases: null, reportPath }, null);
  assert.match(proof[0], /^No violation in .* on etcd 3\.5\.33, then on 3\.6\.14$/);
});

test("a pass without faults begins with throughput and latency, below any warning", async () => {
  const run = withSides(
    RECORDED,
    RECORDED.events.filter((event) => !("fault" in event)),
  );
  const { verdict } = runWith({ ...ABOUT_RUN, kind: "warning", summary: "n2 logged a data race" });
  const header = headerOf(await pageOf({ ...run, verdict }));
  assert.deepEqual(
    plotsOf(header).map(({ title }) => title),
    ["Throughput", "p50 latency", "p99 latency"],
  );
  assert.match(header, /data race.*data-plots/s);
});

test("a violation begins with its counterexample, and goes on with what a pass would show", async () => {
  const page = await pageOf(VIOLATED);
  assert.match(headerOf(page), /<figure class="proof">.*Next:.* shrink .*Writes paused .* 1\.21\ss.*Error rate/s);
  assert.doesNotMatch(headerOf(page), /(class="measured"|class="tile).*<figure class="proof">|Acceptable/s);
  assert.equal(page.match(/<figure class="proof">/g)?.length, 1);
});

test("a violation is told in plain words, with the read's mode and what the fault did", async () => {
  const page = await pageOf(VIOLATED);
  const header = textOf(headerOf(page));
  assert.match(header, /FAIL Consistency violation: a linearizable read, which must be current, was stale 1\. /);
  assert.match(header, / linearizable get k3 .* Fault partition: n1 cut off from its peers\./);
  assert.doesNotMatch(header, /rule|linearizable put|request\./);
  assert.match(textOf(sectionOf(page, "violations")), /rule Linearizable/);
});

test("the headline names the worst anomaly and a missed threshold, and never hides a crash", () => {
  const findings = ["missed event", "duplicate event"].map((name) => ({ ...STALE_READ, class: name }));
  const run = partitionedRun([failedCheck("watch", findings)]);
  const headerWith = (evidence: Evidence): string =>
    textOf(firstScreen({ ...run, verdict: amendVerdict(run.verdict, [evidence]) }, { figure: null }).header.markup);
  assert.match(
    headerWith({ ...about("threshold", "put.run.outage < 1s"), kind: "threshold", summary: "missed" }),
    /FAIL Consistency violation: missed event \(and 1 more\)\. Threshold missed: put\.run\.outage < 1s /,
  );
  assert.match(headerWith(CRASH), /FAIL Consistency violation: watch\. n2 crashed /);
});

test("the page and the terminal link a known bug, and do not let it explain another failure", async () => {
  const symptoms = failuresIn(VIOLATED.verdict.outcome.reasons);
  const bug = {
    bug: "20418",
    summary: "Reads are stale.",
    isAffected: true,
    fixedIn: "3.6.9",
    evidence: "n1 retried",
    strength: "direct",
    plans: [],
    symptoms,
  } as const;
  const verdict = { ...VIOLATED.verdict, knownBugs: [bug] };
  for (const text of [headerOf(await pageOf({ ...VIOLATED, verdict })), terminalText(checkDocument(verdict, null))])
    assert.match(
      text,
      /This matches etcd 20418, fixed in 3\.6\.9.*https:\/\/github\.com\/etcd-io\/etcd\/issues\/20418.*on etcd 3\.6\.9/s,
    );
  const crashed = amendVerdict({ ...verdict, crashed: ["n2"] }, [CRASH]);
  assert.match(terminalText(checkDocument(crashed, null)), /Of these failures, "linearizable, stale read" matches/);
});

test("a crash begins with the member's last lines, without those of its next life", async () => {
  const exit: RunEvent = {
    atNs: 12.5 * S,
    kind: "member-exited",
    member: "n2",
    code: 2,
    signal: null,
    planned: false,
    crashed: true,
  };
  const folder = await folderOf({ ...runWith(CRASH), events: [...PASSED.events, exit] }, { n2: [[12, "applying"]] });
  const restart = JSON.stringify({ ts: new Date(Date.parse(PASSED.samples.startedAt) + 13_000), msg: "starting" });
  appendFileSync(join(folder, "logs", "n2.log"), `panic: <nil>\n\n\tapply.go:7\n${restart}\n`);
  const header = headerOf(readFileSync(await writeReport(folder), "utf8"));
  assert.match(header, /applying {2}term=3\npanic: &lt;nil&gt;\n {2}apply\.go:7<\/pre>/);
});

test("a liveness failure is said once, above a timeline that reaches to the end of its window", async () => {
  const failure = { subject: "liveness", kind: "liveness" } as const;
  const run = runWith(
    { ...failure, summary: "n1 served no reads", window: { startNs: 12 * S, endNs: 32 * S } },
    { ...failure, summary: "puts hung", details: ["gets hung", "locks hung"] },
  );
  const page = await pageOf(run, { n1: [[12.1, "index is gone"]] });
  assert.deepEqual(page.match(/n1 served no reads|\w+ hung/g), [
    "n1 served no reads",
    "puts hung",
    "gets hung",
    "locks hung",
  ]);
  const [timeline] = plotsOf(headerOf(page));
  assert.deepEqual(timeline?.axis.marks?.at(-1), {
    at: 12 * S,
    until: 32 * S,
    kind: "alert",
    label: "liveness failure",
  });
  assert.ok(timeline.axis.to > 32 * S);
  assert.match(headerOf(page), /class="alert window"/);
  assert.match(sectionOf(page, "details"), /index is gone/);
});

test("a threshold that one side has missed begins with the sides, not with all members pooled", async () => {
  const figure = "put@hit.partition.outage";
  const text = `${figure} < 1s`;
  const { verdict } = runWith({ ...about("threshold", text), kind: "threshold", summary: "missed" });
  const missed = { text, figure, comparison: "<", limit: S, verdict: "missed", value: 3 * S, unit: "ns", samples: 9 };
  const header = headerOf(await pageOf({ ...withSides(RECORDED), verdict: { ...verdict, thresholds: [missed] } }));
  assert.equal(plotsOf(header)[0]?.title, "Writes (put)");
  assert.deepEqual(levelsOf(header, "leading-put-rate", 6.5, 8), { "n1 (hit by the fault)": 0, "the others": 53 });
});

test("a missed limit on an outage shows the writes beside both read modes, and says that the checks passed", async () => {
  const figure = "put.run.outage";
  const text = `${figure} < 1s`;
  const { verdict } = runWith({ ...about("threshold", text), kind: "threshold", summary: "missed" });
  const missed = { text, figure, comparison: "<", limit: S, verdict: "missed", value: 3 * S, unit: "ns", samples: 9 };
  const header = headerOf(await pageOf({ ...withSides(RECORDED), verdict: { ...verdict, thresholds: [missed] } }));
  assert.deepEqual(
    plotsOf(header).map(({ title }) => title),
    ["Writes (put)", "Linearizable reads", "Serializable reads", "Linearizable reads"],
  );
  assert.match(textOf(header), /FAIL Threshold missed.* All consistency checks passed.* Writes paused .* Error rate/);
});

test("a soak test begins with the chart of what grew, or of what must not", async () => {
  const figure = "member.run.memory-growth";
  const text = `${figure} < 1MB/h`;
  const run = runWith({ ...about("threshold", text), kind: "threshold", summary: "missed" });
  const missed = {
    text,
    figure,
    comparison: "<",
    limit: 1e6,
    verdict: "missed",
    value: 9e9,
    unit: "bytes-per-hour",
    samples: 2,
  } as const;
  const process = [2, 3].map((at) => ({ startNs: at * S, endNs: (at + 1) * S, cpuSeconds: 1, residentBytes: at }));
  const met = { ...missed, verdict: "met", value: 0 } as const;
  for (const verdict of [
    { ...run.verdict, thresholds: [missed] },
    { ...PASSED.verdict, thresholds: [met] },
  ]) {
    const folder = await folderOf({ ...run, verdict });
    writeServer(folder, { members: [{ member: "n1", process, metrics: [] }] });
    const [chart] = plotsOf(headerOf(readFileSync(await writeReport(folder), "utf8")));
    assert.equal(chart?.title, "Memory");
  }
});

test("a run that goes on says whether it has failed so far, and nothing of its last fault", () => {
  const coverage = { runs: 1, requests: 9, checkedRequests: 6, runsWithFailover: 0, runsWithLoadAfterFaults: 1 };
  const run = runWith(
    { ...ABOUT_RUN, kind: "inconclusive", cause: "no-result", summary: "the run has not ended" },
    { ...ABOUT_RUN, kind: "warning", summary: "checked", coverage },
  );
  const textFor = (one: typeof PASSED, isRunning: boolean): string => {
    const { header, rest } = firstScreen({ ...one, isRunning }, { figure: null });
    return textOf(header.markup + (rest?.markup ?? ""));
  };
  assert.match(textFor(run, false), /last fault/);
  assert.doesNotMatch(textFor(run, true), /last fault/);
  assert.match(textFor(run, true), / INCONCLUSIVE No failure so far/);
  assert.doesNotMatch(textFor(run, true), /Causes?:/);
  assert.doesNotMatch(textFor(VIOLATED, true), /No failure/);
});

test("an inconclusive run begins with its reason and its remedy, and a note stands beside the metrics", async () => {
  const unverified: RunEvent = {
    atNs: 13 * S,
    kind: "fault-unproven",
    fault: "kill",
    cause: "no-effect",
    reason: "n1 lived",
  };
  const page = await pageOf({
    ...runWith(
      { ...ABOUT_RUN, kind: "inconclusive", cause: "fault-unverified", summary: "The kill had no effect" },
      { ...ABOUT_RUN, kind: "warning", qualifiers: [{ kind: "remark" }], summary: "Most reads missed" },
    ),
    events: [...PASSED.events, unverified],
  });
  const header = textOf(headerOf(page));
  assert.match(header, / INCONCLUSIVE The kill had no effect Fault kill: n1 lived /);
  assert.ok(header.includes(`Next: ${DOUBTS["fault-unverified"].advice.split("`")[0]}`), header);
  assert.doesNotMatch(header, /Most reads missed/);
  assert.match(sectionOf(page, "performance"), /Note: Most reads missed/);
});

test("a run whose member left a goroutine dump links to its log", async () => {
  const events = [...PASSED.events, { atNs: 11 * S, kind: "goroutines-dumped", member: "n2" }];
  assert.match(headerOf(await pageOf({ ...PASSED, events })), /goroutine dump at the end of <a href="logs\/n2\.log"/);
});
