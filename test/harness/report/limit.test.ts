/** Tests that a run names what limited its metrics, if that was not the store. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { withSaturationCauses } from "../../../src/harness/metrics/limits.ts";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { caveatLine, valueCaveats } from "../../../src/harness/report/text/caveats.ts";
import { environmentRemarks } from "../../../src/harness/report/text/environment.ts";
import { limitCaveats, limitsIn, limitsOf, limitText, seriesCaveats } from "../../../src/harness/report/text/limit.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { runDocument, VERDICTS } from "../../commands/golden/screens.ts";
import { slowTest } from "../../support/effort.ts";
import { MS, SECOND, simulate, warmingUp } from "../metrics/simulated-store.ts";

const EXAMPLE = "reports/example";
const BUSY = { saturated: [{ kind: "generator-saturated", phase: "steady", busyPercent: 99 }] };
const cores = (seconds: number) => ({ cpuSaturation: [{ startNs: 0, endNs: seconds * SECOND }] });
const stolen = (ms: number) => ({ starvation: [{ startNs: 0, endNs: ms * MS, resource: "cpu", cause: "steal" }] });
const limitWith = (load: object) => limitText(limitsOf(simulate({ load }).samples));

test("each limit is named with its evidence, and several share the line", () => {
  assert.equal(limitWith(BUSY), "Limited by the load generator: it was 99 % busy in steady");
  assert.match(limitWith(cores(9)), /^Limited by the run's use of all cores: for 9.00 s of \d/);
  assert.equal(limitWith(stolen(500)), "Limited by the host: CPU taken by the hypervisor for 0.5 s");
  assert.equal(
    limitText(limitsOf(simulate(warmingUp(0.4)).samples)),
    "Limited by cold members: they were still warming up in steady",
  );
  assert.equal(
    limitWith({ ...BUSY, ...cores(9), ...stolen(500) }),
    "Limited by the load generator, the run's use of all cores and the host",
  );
});

test("a generator that was busy waiting for a core is not blamed for the host", () => {
  const using = (generatorCores: number, load: object) => {
    const { samples } = simulate({ load: { ...BUSY, ...load } });
    const stretches = samples.stretches.map((interval) => ({
      ...interval,
      clientCpuMicrosPerOperation: (generatorCores * interval.durationNs) / 1000 / interval.requests.ok,
    }));
    return withSaturationCauses({ ...samples, stretches });
  };
  const namesOf = (samples) => limitsOf(samples).map(({ name }) => name);
  assert.deepEqual(namesOf(using(0.15, stolen(60_000))), ["the host"]);
  assert.deepEqual(namesOf(using(0.15, cores(60))), ["the run's use of all cores"]);
  assert.deepEqual(namesOf(using(0.6, stolen(60_000))), ["the load generator", "the host"]);
  assert.deepEqual(namesOf(using(0.15, stolen(500))), ["the load generator", "the host"]);
  assert.deepEqual(namesOf(using(0.15, {})), ["the load generator"]);

  const { warnings, notes } = environmentRemarks(using(0.15, stolen(60_000)).environment);
  assert.doesNotMatch([...warnings, ...notes].join(), /bottleneck/);
  assert.match(environmentRemarks(using(0.6, stolen(60_000)).environment).notes.join(), /bottleneck/);

  const throughput = (samples) =>
    metricsOf(samples, { staleness: [] }).find(({ name }) => name === "put.steady.throughput");
  const [waiting, busy] = [0.15, 0.6].map((used) => throughput(using(used, cores(60))));
  assert.match(caveatLine(valueCaveats([waiting])), /because the load generator waited for a core\.$/);
  assert.match(caveatLine(valueCaveats([busy])), /because the load generator was saturated\.$/);
  assert.match(valueCaveats([waiting])[0].detail, /waited for a core\.$/);
  assert.equal(waiting.caveat, "a lower bound, because the load generator waited for a core");
});

test("a generator that waited for a core is not called saturated where no other limit is named", () => {
  const stored = readSamples(EXAMPLE);
  const environment = { ...stored.environment, qualifiers: [{ ...BUSY.saturated[0], lackedCpu: true }] };
  const limits = limitsIn({ ...stored, environment }, stored.stretches, []).slice(0, 1);
  for (const caveats of [limitCaveats(limits), seriesCaveats([limits])])
    assert.match(caveatLine(caveats), /because the load generator waited for a core\.$/);
});

slowTest("nothing is named for a moment without a free core, or for a stall that cannot reach the p99", () => {
  for (const load of [{}, cores(2), stolen(10)]) assert.equal(limitWith(load), null);
});

test("a limit outside the table is not named beside it", () => {
  // The recovery from the cut, from 15 s on, is neither healthy nor during faults.
  const recovery = { startNs: 15 * SECOND, endNs: 20 * SECOND };
  const { samples } = simulate({ load: { cpuSaturation: [recovery] } });
  assert.equal(limitText(limitsOf(samples)), null);
  assert.match(limitText(limitsIn(samples, samples.stretches)), /all cores: for 5.00 s/);

  const stored = readSamples(EXAMPLE);
  const stretches = stored.stretches.map((one) => (one.loop === "closed" ? { ...one, warmingRatio: 2 } : one));
  assert.doesNotMatch(limitText(limitsOf({ ...stored, stretches })) ?? "", /cold members/);
});

test("the host's evidence leaves out stalls outside the measured phases, unless their aftermath is the limit", () => {
  const before = { startNs: -9 * SECOND, endNs: -MS, resource: "disk" };
  const during = stolen(500).starvation;
  assert.match(limitWith({ starvation: [before, ...during] }), /host: CPU taken by the hypervisor for 0.5 s$/);
  assert.match(limitWith({ starvation: [before] }), /host: disk stalled for 9.0 s$/);
});

test("a series counts the runs that each limit held back", () => {
  const runs = [{}, stolen(500), { ...stolen(500), ...BUSY }].map((load) => limitsOf(simulate({ load }).samples));
  assert.deepEqual(
    seriesCaveats(runs).map(({ detail }) => detail),
    ["Limited by the host in 2 of 3 runs.", "Limited by the load generator in 1 of 3 runs."],
  );
  assert.deepEqual(seriesCaveats([[], []]), []);
});

slowTest("a saturated generator marks the watch latency, although it started every put on time", () => {
  const { samples } = simulate({ watchLagNs: 5 * SECOND, load: BUSY });
  assert.equal(samples.startLag.maxNs, 0);
  assert.ok(samples.total.watchDelivery.indicative.includes("p99"));
  assert.ok(samples.total.watchLag.indicative.includes("p99"));
});

test("the latencies of a limited interval carry the limit into thresholds and series", () => {
  const { metrics } = simulate({ load: cores(9) });
  assert.match(metrics.get("put.steady.p50").caveat, /all cores/);
  assert.equal(metrics.get("put.cut.p50").caveat, undefined);
  assert.match(simulate(warmingUp(0.4)).metrics.get("put.steady.p50").caveat, /warming up/);
});

test("every output names a generator that limited an open loop, and only marks the rate of a closed one", () => {
  const outputsWith = (phase: string): string[] => {
    const stored = readSamples(EXAMPLE);
    const samples = {
      ...stored,
      environment: { ...stored.environment, qualifiers: [{ kind: "generator-saturated", phase, busyPercent: 99 }] },
    };
    const document = runDocument(readVerdict(EXAMPLE), samples);
    return [terminalText(document), terminalText(document, { verbose: true }), resultMarkdown(document)];
  };
  for (const text of outputsWith("steady")) {
    assert.match(text, /Caveat: .*the load generator was saturated/);
    assert.doesNotMatch(text, /≥/);
  }
  for (const text of outputsWith("serializable capacity")) {
    assert.doesNotMatch(text, /Limited by the load generator|generator was saturated/);
    assert.equal(text.match(/≥ [\d,]+\/s/g)?.length, 1);
  }
});

test("after a violation, Markdown has the limit beside the metrics, and not as a caveat", () => {
  const stored = readSamples(EXAMPLE);
  const saturated = [{ kind: "generator-saturated", phase: "steady", busyPercent: 99 }];
  const samples = { ...stored, environment: { ...stored.environment, qualifiers: saturated } };
  const text = resultMarkdown(runDocument(VERDICTS["a violation"], samples));
  assert.match(text, /<summary>Metrics<.*Limited by the load generator/s);
  assert.doesNotMatch(text, /may be faster/);
});
