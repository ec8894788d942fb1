/** What the read-modes benchmark answers on a quiet host, and what it marks and withholds on a disturbed one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { answerTables } from "../../../../src/harness/bench/read-modes/answer.ts";
import { ageChart, rateChart, roundTripChart } from "../../../../src/harness/bench/read-modes/chart.ts";
import { conclude } from "../../../../src/harness/bench/read-modes/conclusions.ts";
import { disturbancesOf } from "../../../../src/harness/bench/read-modes/disturbance.ts";
import { readModesDocument } from "../../../../src/harness/bench/read-modes/document.ts";
import { serviceOf } from "../../../../src/harness/bench/read-modes/observations.ts";
import { STEADY_PHASE } from "../../../../src/harness/bench/read-modes/plan.ts";
import { throughputTable } from "../../../../src/harness/bench/read-modes/table.ts";
import { SpanSet } from "../../../../src/harness/metrics/span-set.ts";
import { allEvidence, headOf } from "../../../../src/harness/report/document/head.ts";
import { slowTest } from "../../../support/effort.ts";
import { measured } from "./fake-runs.ts";

const MS = 1e6;
const ANSWER = /^Use serializable reads only where an old value is acceptable: they save up to 79 ms/;

async function benchmarkOn(store: Parameters<typeof measured>[2]) {
  const result = await measured({}, [], store);
  const [cluster] = result.clusters;
  const document = readModesDocument(result, "faultline bench read-modes", "out");
  const tables = answerTables(cluster).map(({ rows }) => rows.map((row) => row.join(" | ")));
  return { result, cluster, document, tables };
}

/** 2,000 reads, 10 ms apart, that take 1 ms unless `change` says otherwise. The host stalls for the first `stallMs`. */
function readsWith(stallMs: number, change: (index: number) => object = () => ({})) {
  const reads = Array.from({ length: 2000 }, (_, i) => {
    const read = { atNs: 10 * i * MS, lagNs: 0, latencyNs: MS, ageNs: 0, isOutdated: false, ...change(i) };
    return { ...read, endNs: read.atNs + (read.latencyNs ?? MS) };
  });
  const stalls = new SpanSet([{ startNs: 0, endNs: stallMs * MS }]);
  return serviceOf(reads, Infinity, Infinity, { all: stalls, certain: stalls });
}

slowTest("a quiet host gets its answer, also if the closed loops before the measurement overloaded it", async () => {
  for (const store of [{}, { stall: { phase: STEADY_PHASE, fromMs: -9000, toMs: 400 } }]) {
    const { document } = await benchmarkOn(store);
    assert.match(document.headline, ANSWER);
    assert.doesNotMatch(JSON.stringify(document.sections.filter(({ title }) => title !== "Method")), /~\d|~ marks/);
    assert.equal(headOf(document).caveat, null);
    assert.equal(headOf(document).status, "PASS");
  }
});

test("a stalled host passes without an answer, and the figures of that time are marked everywhere", async () => {
  const stall = { phase: STEADY_PHASE, fromMs: 0, toMs: 3000 };
  const { result, cluster, document, tables } = await benchmarkOn({ stall });
  assert.equal(document.outcome.exitCode, 0);
  assert.deepEqual([headOf(document).status, document.json.outcome.status], ["UNANSWERED", "PASS"]);
  assert.ok(allEvidence(document).some(({ kind }) => kind === "pass"));
  assert.match(document.headline, /^Cannot tell .* the host stalled/);
  assert.doesNotMatch(JSON.stringify([document.headline, document.proof, document.next]), /\d/);
  assert.match(document.next[0].text, /^Run again while nothing else/);
  assert.deepEqual(tables[0].slice(3), [
    "a follower | linearizable | ~80.0 ms | – | 100 % served | current | –",
    "a follower | serializable | ~1.00 ms | – | 100 % served | up to ~10 ms behind | ~138 of 138",
    "a follower | watch | ~30.0 ms | – | 100 % delivered | up to ~20 ms behind | –",
  ]);
  assert.doesNotMatch(tables.slice(1).join(), /~/);
  assert.match(throughputTable(result.figures, result.clusters).rows.join(), /~80\.0 ms \/ ~1\.00 ms/);
  assert.ok(roundTripChart(cluster, [cluster, cluster]).spec.data.values.every(({ disturbed }) => disturbed));
  for (const { cut, disturbed } of result.figures) assert.equal(disturbed.includes("p50"), !cut);
});

test("a benchmark that uses all cores is told to lighten its load, unless only a step of the sweep did", async () => {
  const { document } = await benchmarkOn({ saturatedPhase: STEADY_PHASE });
  assert.match(document.headline, /^Cannot tell .* all of the host's cores/);
  assert.match(document.next[0].text, /^Run again with more cores, or with a lower `--rate`/);
  const swept = await benchmarkOn({ saturatedPhase: "serializable-90" });
  assert.match(swept.document.headline, ANSWER);
  assert.equal(rateChart(swept.cluster).spec.encoding.x.title, "offered reads per second");
  const marked = rateChart(swept.cluster).spec.data.values.filter(({ disturbed }) => disturbed);
  assert.deepEqual(
    marked.map(({ mode, rate }) => `${mode} ${rate}`),
    ["serializable 4500"],
  );
});

test("a stall in a partition leaves the answer, but its pause is not quoted", async () => {
  const { cluster, document, tables } = await benchmarkOn({
    stall: { phase: "without leader", fromMs: 600, toMs: 3000 },
  });
  assert.match(document.headline, ANSWER);
  assert.match(tables[1][0], /\| 0 % served/);
  assert.match(tables[1][3], /pauses for ~1\.5 s/);
  assert.match(document.next[0].text, /run again on an idle host to measure its length/);
  assert.match(ageChart(cluster).caption, /stalled/);
});

test("the chart of staleness shows a partition that left a quorum, or says why no data aged", async () => {
  const { cluster } = await benchmarkOn({});
  const [ofLeader, ofFollower] = cluster.partitions;
  const split = { ...ofLeader, others: { ...ofLeader.others, hasQuorum: false } };
  const captionWith = (...partitions) => ageChart({ ...cluster, partitions }).caption;
  assert.equal(captionWith(split, ofFollower), captionWith(ofFollower));
  assert.match(captionWith(split), /Neither side had a quorum/);
  assert.doesNotMatch(captionWith(ofFollower), /Neither side/);
});

test("the measured round trip stands beside the requested one, with one warning if it is far off", async () => {
  const documentWith = async (extraRttMs: number) =>
    readModesDocument(await measured({ delaysMs: [0.25, 0.6] }, [], { extraRttMs }), "faultline bench", "out");
  const near = await documentWith(0.25);
  assert.match(near.page.provenance.about, /round trips of 1\.2 ms \(measured 1\.45 ms before the load\)/);
  assert.deepEqual(headOf(near).warnings, []);
  assert.match(headOf(await documentWith(2)).warnings.join("\n"), /^ts: .* 3\.2 ms instead of 1\.2 ms.*$/);
});

slowTest("a short stall marks only the figures that it raised", () => {
  const slow = { latencyNs: 50 * MS, ageNs: 40 * MS, isOutdated: true };
  const slowFrom = (first: number) => (i: number) => (i >= first && i < first + 40 ? slow : {});
  assert.deepEqual(readsWith(500, slowFrom(0)).disturbed, ["p99", "pause", "stale", "outdated"]);
  assert.deepEqual(readsWith(500, slowFrom(1000)).disturbed, []);
  assert.deepEqual(readsWith(500, (i) => (i < 40 ? { latencyNs: null } : {})).disturbed, ["answered", "pause"]);
});

slowTest("the median is disturbed once a quarter of the reads met a stall, or most were sent late", () => {
  const late = (count: number) => readsWith(0, (i) => ({ latencyNs: 90 * MS, lagNs: i < count ? 3 * MS : 0 }));
  const services = [readsWith(4900), readsWith(5000), late(1000), late(1001)];
  assert.deepEqual(
    services.map(({ disturbed }) => disturbed.includes("p50")),
    [false, true, false, true],
  );
});

test("a scheduling delay leaves no answer once it marks the median of linearizable reads", async () => {
  const { cluster } = await benchmarkOn({});
  Object.assign(cluster.byRole[1].serializable, { indicative: ["p50"] });
  assert.match(conclude(cluster).findings[0], /takes 80\.0 ms if linearizable\. Serializable reads were sent too late/);
  Object.assign(cluster.byRole[1].linearizable, { indicative: ["p50"] });
  assert.match(conclude(cluster).answer, /^Cannot tell .* overloaded/);
});

test("a read that lags returns an old value only if its own key has changed", async () => {
  assert.match(
    (await benchmarkOn({})).document.proof[0],
    /69 of 69 serializable reads hit a key that was just written/,
  );
  const { document } = await benchmarkOn({ readKey: "unwritten" });
  assert.match(
    document.proof[0],
    /up to 10 ms.* None of 207 serializable reads returned an old value, because none happened/,
  );
});

test("the conclusions quote the worst row for each figure, and no other if that one is disturbed", async () => {
  const { cluster } = await benchmarkOn({});
  const [{ serializable }] = cluster.byRole;
  Object.assign(serializable, { staleNs: 30 * MS, outdated: 0.02, successes: 100 });
  Object.assign(cluster.byRole[1].serializable, { outdated: 0.01 });
  Object.assign(cluster.partitions[1].others.linearizable, { pauseNs: 1900 * MS });
  assert.match(conclude(cluster).findings[0], /a follower.* 80\.0 ms.* 30 ms.* Through the leader, 2 of 100 /);
  assert.match(conclude(cluster).advice, /when a partition begins \(up to 1\.9 s here/);
  Object.assign(serializable, { disturbed: ["stale", "outdated"] });
  assert.match(
    conclude(cluster).findings[0],
    /if linearizable\.\D*measuring how far\D*measuring how often\D* watch event/,
  );
});

test("serializable reads are not recommended if they are hardly faster, or were not measured", async () => {
  const { cluster } = await benchmarkOn({});
  for (const place of cluster.byRole) Object.assign(place.serializable, { p50Ns: 0.95 * place.linearizable.p50Ns });
  assert.match(conclude(cluster).answer, /^Keep linearizable reads/);
  Object.assign(cluster.byRole[0].serializable, { p50Ns: null });
  assert.match(conclude(cluster).answer, /^Cannot tell .* too few reads/);
});

test("a marked serializable median leaves an answer only if it is short beside the saving", async () => {
  const { cluster } = await benchmarkOn({});
  for (const [ms, answer] of [
    [0.3, /^Use .* 3\.7 ms/],
    [0.79, /^Use /],
    [0.81, /^Cannot tell/],
    [3.8, /^Cannot tell/],
  ]) {
    for (const { linearizable, serializable } of cluster.byRole) {
      Object.assign(linearizable, { p50Ns: 4 * MS });
      Object.assign(serializable, { p50Ns: ms * MS, indicative: ["p50"] });
    }
    assert.match(conclude(cluster).answer, answer);
  }
});

slowTest("a stall across the start of the measurement marks what it raised, but not the median", () => {
  const reads = Array.from({ length: 2000 }, (_, i) => {
    const waitNs = Math.max(0, 490 - i) * MS;
    const times = { atNs: i * MS, lagNs: 0, latencyNs: MS + waitNs, endNs: (i + 1) * MS + waitNs };
    return { ...times, ageNs: waitNs, isOutdated: waitNs > 0 };
  });
  const disturbances = disturbancesOf({ starvation: [{ startNs: -10 * MS, endNs: 490 * MS }] }, 0);
  assert.deepEqual(serviceOf(reads, Infinity, Infinity, disturbances).disturbed, ["p99", "pause", "stale", "outdated"]);
});

test("a far-off round trip shows in its cluster's rows, points and answer", async () => {
  const { figures, clusters } = await measured({ delaysMs: [0.25, 20] }, [], { extraRttMs: 2 });
  assert.match(
    throughputTable(figures, clusters).rows[0][0],
    /0\.5 ms round trip \(measured 2\.5 ms before the load\)/,
  );
  const { spec, caption } = roundTripChart(clusters[1], clusters);
  for (const { rtt, disturbed } of spec.data.values) assert.equal(disturbed, rtt === 0.5);
  assert.match(caption, /0\.5 ms \(measured 2\.5 ms before the load\)/);
  assert.match(conclude(clusters[0]).answer, /at round trips that took 2\.5 ms before the load\.$/);
  assert.doesNotMatch(conclude(clusters[1]).answer, /measured/);
});

test("a short round trip that was not measured qualifies the answer, and has hollow points", async () => {
  const result = await measured({ delaysMs: [0.25, 0.6] }, [], {});
  const cluster = result.clusters[1];
  Object.assign(cluster, { roundTrips: [{ requestedMs: 1.2, measuredMs: null }] });
  const document = readModesDocument(result, "faultline bench", "out");
  assert.match(document.headline, /at round trips that could not be measured\.$/);
  assert.match(headOf(document).warnings.join(), /1\.2 ms could not be measured/);
  const hollow = roundTripChart(cluster, result.clusters).spec.data.values.filter(({ disturbed }) => disturbed);
  assert.deepEqual(new Set(hollow.map(({ rtt }) => rtt)), new Set([1.2]));
});

test("the majority is not said to have stopped if a stall may have stopped it", async () => {
  const { cluster } = await benchmarkOn({});
  const { linearizable } = cluster.partitions[0].others;
  Object.assign(linearizable, { answered: 0, pauseNs: null });
  assert.match(conclude(cluster).advice, /stopped on the majority/);
  Object.assign(linearizable, { disturbed: ["answered"] });
  assert.match(conclude(cluster).advice, /member\. Run again on an idle host/);
});

test("a place that saves far less than the answer says is quoted too", async () => {
  const { cluster } = await benchmarkOn({});
  assert.doesNotMatch(conclude(cluster).findings[0], /it takes/);
  Object.assign(cluster.byRole[0].linearizable, { p50Ns: 5 * MS });
  assert.match(
    conclude(cluster).findings[0],
    /80\.0 ms if linearizable\. Through the leader, it takes 1\.00 ms and 5\.00 ms/,
  );
});
