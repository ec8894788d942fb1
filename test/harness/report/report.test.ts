/** The HTML report of a run: escaping, the first screen, charts and tables. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { amendVerdict } from "../../../src/harness/checks/verdict.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { samplesOf } from "../../../src/harness/metrics/samples.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { formatBytes, formatDuration, formatRate, formatShare } from "../../../src/harness/model/format.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { html } from "../../../src/harness/report/document/html.ts";
import { slowTest } from "../../support/effort.ts";
import { exampleRun, HOSTILE } from "./example.ts";
import { legendOf, pageOf, plotsOf, sectionOf, textOf } from "./pages.ts";
import { failedCheck, partitionedRun, S } from "./partitioned-run.ts";
import { onlyOwnScripts } from "./scripts-of-page.ts";

const CAVEATS = { notExercised: ["Bookmarkable", "Resumable"], unchecked: ["Key k3 timed out."] };
const { records: RECORDS, ...RUN } = partitionedRun([
  failedCheck("watch", [], { verdict: "valid", summary: "In order.", ...CAVEATS }),
]);
const PAGE = await pageOf(RUN);

function headerOf(page: string): string {
  return textOf(/<header>[\s\S]*<\/header>/.exec(page)?.[0] ?? "");
}

slowTest("a template escapes every value that is not Html", () => {
  assert.equal(html`<p>${HOSTILE}</p>`.markup.includes("<script>"), false);
  assert.equal(html`<p>${"a&b"} ${3} ${null} ${html`<b>${"<"}</b>`}</p>`.markup, "<p>a&amp;b 3  <b>&lt;</b></p>");
});

slowTest("hostile keys, values and log lines are escaped, and cannot add or close a script element", async () => {
  const page = await pageOf(exampleRun(HOSTILE));
  onlyOwnScripts(page);
  assert.equal(/<script>alert|<b>bold/.test(page), false);
});

test("a warning of the outcome is in the page's header", async () => {
  const run = exampleRun();
  const verdict = amendVerdict(run.verdict, [{ subject: "error rate of put", kind: "warning", summary: "unchecked" }]);
  const [header = ""] = (await pageOf({ ...run, verdict })).split("</header>");
  assert.ok(header.includes('<p class="warning">error rate of put: unchecked</p>'));
});

test("a pass compares the read modes, healthy and during the faults", () => {
  assert.match(
    headerOf(PAGE),
    / PASS All consistency checks passed. No violation in .* Caveat: Checked only in part: watch. all members .* Error rate 7.20 % 3,712 ok, 160 timeouts, 128 other errors Acceptable, .* Longest outage 1.21 s no write on any member from 4.999 s Elections 1/,
  );
  assert.match(
    textOf(sectionOf(PAGE, "performance")),
    new RegExp(
      [
        "(healthy|before faults) ok/s p50 p90 max errors linearizable get 160 .* serializable get 80 .* put 160 .*",
        "during faults ok/s p50 p90 max errors linearizable get .* serializable get 80 .* put .*",
        "Measured over phase steady .open loop, 10.0 s",
      ].join(" "),
    ),
  );
  assert.match(
    textOf(sectionOf(PAGE, "intervals")),
    /all requests before faults during faults recovery throughput 400\/s 304\/s 400\/s error rate 0 % 24.0 % 0 % p50/,
  );
  assert.match(
    textOf(sectionOf(PAGE, "staleness")),
    /reads linearizable serializable throughput 160\/s 80\/s p50 .* max revision staleness – 1.77 s closed-loop max – 600\/s/,
  );
});

test("the throughput and the errors of an isolated member change when its requests end", async () => {
  const errorsEnd = (page: string): number | undefined => {
    const plot = plotsOf(page).find(({ id }) => id === "errors");
    return plot?.kind === "bars" ? plot.columns.at(-1)?.to : undefined;
  };
  // The puts that are scheduled until the heal at 8 s time out a second later.
  assert.equal(errorsEnd(PAGE), 9 * S);
  const timeline = RUN.samples.timeline as NonNullable<Samples["timeline"]>;
  const buckets = timeline.buckets.map(({ completed: _, ...released }) => released);
  const released = await pageOf({ ...RUN, samples: { ...RUN.samples, timeline: { ...timeline, buckets } } });
  assert.equal(errorsEnd(released), 8 * S);
  assert.match(textOf(sectionOf(released, "time")), /at their scheduled start, as an earlier release/);
});

slowTest(
  "a passing report goes on with the timeline, and folds all but the metrics, the requests and the faults",
  () => {
    const open = [...PAGE.matchAll(/<section><h2 id="(\w+)"/g)].map((match) => match[1]);
    // The checks are open because one left a key unchecked.
    assert.deepEqual(open, ["timeline", "checks", "sides", "performance", "caveats", "time", "faults"]);
  },
);

slowTest("the longest outage has one value on the page, although the fault also measured it", () => {
  const values = [...textOf(PAGE).matchAll(/longest (?:write )?outage ([\d.]+ s)/gi)].map((match) => match[1]);
  assert.deepEqual(values, ["1.21 s", "1.21 s"]);
});

test("without faults the outage is still measured, and a run that only reads makes no claim about writes", async () => {
  const tileWith = async (changes: Partial<NonNullable<Samples["overview"]>>): Promise<string | undefined> => {
    const overview = { ...(RUN.samples.overview as NonNullable<Samples["overview"]>), ...changes };
    const header = headerOf(await pageOf({ ...RUN, samples: { ...RUN.samples, outage: null, overview } }));
    return /Longest outage (.*?)(?: read)? Elections/.exec(header)?.[1];
  };
  assert.equal(await tileWith({}), "1.21 s no write on any member from 4.999 s");
  const classes = RUN.samples.overview?.classes.filter((one) => one.class !== "put") ?? [];
  assert.equal(await tileWith({ classes, writeOutage: null, outageNs: 8e6 }), "8.00 ms no successful");
});

test("the table of contents lists exactly the sections that the run has", () => {
  const links = [...(/<nav.*<\/nav>/.exec(PAGE)?.[0] ?? "").matchAll(/href="#([^"]+)"/g)].map((match) => match[1]);
  assert.deepEqual(
    links,
    [...PAGE.matchAll(/<h2 id="([^"]+)"/g)].map((match) => match[1]),
  );
  assert.ok(links.includes("members") && !links.includes("violations") && !links.includes("thresholds"));
  const ids = [...PAGE.matchAll(/ id="([^"]+)"/g)].map((match) => match[1]);
  assert.equal(new Set(ids).size, ids.length, "ids are unique");
});

test("the checks say what they did not cover, and which ones the run did not use", () => {
  const text = textOf(sectionOf(PAGE, "checks"));
  assert.match(text, /Not exercised: Bookmarkable, Resumable Not checked: Key k3 timed out\./);
  assert.match(text, /Not used in this run: linearizable , serializable , (?!watch)/);
});

test("charts show errors by reason, closed-loop phases and members, and their legends only what they draw", () => {
  assert.deepEqual(legendOf(PAGE, "errors"), ["client timeout", "unavailable: etcdserver: no leader"]);
  assert.deepEqual(legendOf(PAGE, "throughput"), ["linearizable get", "serializable get", "put"]);
  assert.deepEqual(legendOf(PAGE, "throughput-closed"), ["serializable get"]);
  const plot = plotsOf(PAGE).find(({ id }) => id === "member-errors");
  assert.equal(plot?.kind, "lines");
  const failing = plot.series.filter(({ points }) => points.some(([ns, share]) => ns > 6.5 * S && share));
  assert.deepEqual(
    failing.map(({ label }) => label),
    ["n1"],
  );
  assert.ok(PAGE.length < 200_000, `the page stays small (${PAGE.length})`);
});

test("a missed latency threshold is drawn in its chart, and says why it differs from the table", async () => {
  const { thresholds: parsed } = readThresholds({
    ...RUN.plan,
    thresholds: ["put.run.p50 < 1ms", "put.steady.p50 < 1s"],
  });
  const page = await pageOf({
    ...RUN,
    verdict: { ...RUN.verdict, thresholds: evaluateRunThresholds(parsed, RUN.samples, RUN.verdict) },
  });
  const limits = plotsOf(page).flatMap((plot) => (plot.kind === "lines" ? (plot.limits ?? []) : []));
  assert.deepEqual(limits, [{ from: S, to: 12 * S, label: "put.run.p50 < 1ms", value: 1e6 }]);
  assert.match(
    textOf(sectionOf(page, "thresholds")),
    /FAIL put.run.p50 < 1ms 6.60 ms \(n = 1,472\) with timeouts; 6.01 ms without PASS put.steady.p50 < 1s [^w]*$/,
  );
});

test("if no request succeeded the report warns at the top, and its charts still have axis labels", async () => {
  const run = exampleRun();
  const refused = { ok: 0, failed: 50, p50Ns: null, p99Ns: null };
  const samples = { ...run.samples, series: run.samples.series.map((point) => ({ ...point, ...refused })) };
  const silentPhases = [{ phase: "steady", requests: 900, answered: 0, reason: "no space" }];
  const page = await pageOf({ ...run, samples, verdict: { ...run.verdict, silentPhases } });
  const warning = page.indexOf(
    "None of 900 requests succeeded in phase &quot;steady&quot;; most frequent error: no space",
  );
  assert.ok(warning > 0 && warning < page.indexOf('class="tiles"'), "before any metric");
  assert.match(textOf(sectionOf(page, "time")), / 0 0\.2\/s .* 1\/s /);
  assert.doesNotMatch(sectionOf(page, "time"), /NaN|Infinity|id="latency"/);
});

test("a run that was interrupted before its load, or has only a closed loop, still gets a report", async () => {
  const withPhases = async (events: readonly RunEvent[]): Promise<string> => {
    const operations = Operations.of(RECORDS.filter((one) => one.type === "operation"));
    const input = { ...RUN.samples, phases: RUN.plan.phases, events, cpu: [] };
    const page = await pageOf({
      ...RUN,
      events,
      samples: samplesOf(input, operations, WatchEvents.of([], operations.texts)),
    });
    assert.doesNotMatch(
      page.slice(0, page.indexOf("<script>")).replace(/data-plots="[^"]*"/g, ""),
      /NaN|Infinity|undefined/,
    );
    return page;
  };
  assert.match(headerOf(await withPhases([])), /No phase was measured/);
  const closed = await withPhases(RUN.events.filter((event) => "phase" in event && event.phase === "most"));
  assert.match(headerOf(closed), /Throughput 600\/s .* Longest outage – needs an open loop/);
  assert.deepEqual(legendOf(closed, "member-throughput"), ["n1", "n2", "n3"]);
});

test("thresholds follow the timeline, then come charts, fault effects and intervals", async () => {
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
  const page = await pageOf({ ...run, events: [...run.events, measured], verdict: { ...run.verdict, thresholds } });
  const places = ["timeline", "thresholds", "throughput", "faults", "intervals"].map((id) =>
    page.indexOf(`id="${id}"`),
  );
  assert.ok(
    places.every((place, i) => place > (places[i - 1] ?? 0)),
    `${places}`,
  );
  assert.match(textOf(sectionOf(page, "faults")), /partition 16\.000 s 5\.00 s/);
  assert.match(page, /blocked <b>1\.25 MB<\/b> · new leader observed after <b>1\.40 s<\/b>/);
});

test("latencies from a late load generator are marked, and stale serializable reads are not a failure", async () => {
  const run = exampleRun();
  const pageWith = async (p99Ns: number): Promise<string> => {
    const samples = { ...run.samples, startLag: { ...run.samples.startLag, p99Ns } };
    return await pageOf({ ...run, samples, verdict: { ...run.verdict, verdict: "valid", checks: [] } });
  };
  const busy = textOf(sectionOf(await pageWith(13e6), "performance"));
  assert.match(busy, /Measured over .* the load generator was late \(scheduling delay p99 13\.0 ms\)/);
  assert.doesNotMatch(busy, /the load generator was late.* Measured over/);
  const quiet = await pageWith(1e6);
  assert.equal(quiet.includes("the load generator was late"), false);
  assert.equal(run.verdict.serializableAsLinearizable, "invalid");
  assert.equal(quiet.includes('class="badge invalid"'), false);
  assert.match(quiet, /some of them were not linearizable/);
});

slowTest("numbers are rounded for display, and absent ones shown as a dash", () => {
  assert.equal(formatDuration(null), "–");
  assert.equal(formatDuration(312_400), "312 µs");
  assert.equal(formatDuration(4_210_000), "4.21 ms");
  assert.equal(formatDuration(1_254_000_000), "1.25 s");
  assert.deepEqual([999_400, 999_600].map(formatDuration), ["999 µs", "1.00 ms"]);
  assert.deepEqual([999_400, 999_600].map(formatBytes), ["999 KB", "1.00 MB"]);
  assert.equal(formatRate(12345.6), "12,346/s");
  assert.equal(formatShare(1, 1_000_000), "<0.01 %");
  assert.equal(formatShare(0, 0), "–");
});
