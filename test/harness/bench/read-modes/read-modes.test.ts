/** Which figures of the read-modes benchmark a busy host puts in doubt, and which partitions a topology gets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { readModesDocument } from "../../../../src/harness/bench/read-modes/document.ts";
import { setupsOf } from "../../../../src/harness/bench/read-modes/options.ts";
import { capacityPhase, planOf, READER_FACTORS, STEADY_PHASE } from "../../../../src/harness/bench/read-modes/plan.ts";
import { defaultWorkloadIn, workloadOf } from "../../../../src/harness/bench/read-modes/workload.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { CONFIG, measured, parsed } from "./fake-runs.ts";

test("a busy host makes a lower bound of the throughput that was being measured, and of no other", async () => {
  const lowerBounds = async (phase: string): Promise<readonly string[]> => {
    const { figures } = await measured({ isBrief: true }, [], { stall: { phase, fromMs: 0, toMs: 1 } });
    return figures.filter(({ driverWasLimit }) => driverWasLimit).map(({ asked, mode }) => `${asked} ${mode}`);
  };
  for (const factor of READER_FACTORS)
    assert.deepEqual(await lowerBounds(capacityPhase("follower", "linearizable", factor)), ["follower linearizable"]);
  assert.deepEqual(await lowerBounds(STEADY_PHASE), []);
});

test("each part of the page names what limited its latencies, and no limit of another phase", async () => {
  const limitsWith = async (saturatedPhase: string, delayMs = 20): Promise<readonly string[]> => {
    const result = await measured({ delaysMs: [delayMs] }, [], { saturatedPhase });
    const { caveats, sections } = readModesDocument(result, "faultline bench read-modes", "out");
    const shown = JSON.stringify([caveats, sections.find(({ title }) => title === "Latency and load")]);
    return shown.match(/[^"]*Limited by[^"]*/g) ?? [];
  };
  const cores = "Limited by the run's use of all cores: for 5.00 s of";
  assert.deepEqual(await limitsWith(STEADY_PHASE), [`ts, 3 members, 40 ms round trip, healthy: ${cores} 5.00 s.`]);
  for (const delayMs of [0, 20])
    assert.deepEqual(await limitsWith("without leader", delayMs), [
      `ts, 3 members, ${2 * delayMs} ms round trip, partitioned: ${cores} 10.0 s.`,
    ]);
  assert.match((await limitsWith("serializable-90")).join(), /^Limited by the run's use of all cores/);
  assert.deepEqual(await limitsWith(capacityPhase("leader", "serializable", 2)), []);
});

test("each site is cut off in turn, but two sites are parted only once", () => {
  const faultsOf = (...sites: string[]): readonly string[] => {
    const phases = [{ name: "day", open: { ratePerSecond: 300 }, duration: "1m", mix: { put: 1 } }];
    const workload = workloadOf(parsed({ name: "mine", topology: { sites, rtt: "70ms" }, phases }), BUILT_IN);
    const [setup] = setupsOf({ ...CONFIG, delaysMs: [], workload });
    return parsed(planOf(setup)).faults.map(({ name }) => name);
  };
  assert.deepEqual(faultsOf("east", "west"), ["cut-east"]);
  assert.deepEqual(faultsOf("east", "west", "north"), ["cut-west", "cut-north", "cut-east"]);
});

test("without a round trip, only the partitions have proxies, and their run counts towards the outcome", async () => {
  const config = { delaysMs: [0], isBrief: true };
  const both = await measured({ ...config, delaysMs: [0, 5] });
  assert.deepEqual(
    both.clusters.map(({ path, partitions }) => `${path} ${partitions.length}`),
    ["direct 1", "embedded 1"],
  );
  assert.equal(both.runs.length, 3);
  assert.equal((await measured({ ...config, workload: defaultWorkloadIn("docker") })).runs.length, 1);
  const violated = await measured(config, [0, 2]);
  assert.deepEqual([violated.outcome.exitCode, violated.figures], [2, []]);
});

test("the legend of ~ is printed only if a cell has that mark", async () => {
  const result = await measured({}, [], {});
  const textOf = (verbose = false) => terminalText(readModesDocument(result, "faultline bench", "out"), { verbose });
  const [{ byRole, partitions }] = result.clusters;
  // The tables show no pause this short, no p99 of so few reads, and no old values in a partition.
  Object.assign(byRole[0].linearizable, { disturbed: ["pause"], indicative: ["p99"] });
  Object.assign(partitions[0].others.serializable, { disturbed: ["outdated"] });
  for (const verbose of [false, true]) assert.doesNotMatch(textOf(verbose), /~/);

  Object.assign(result.figures[0], { disturbed: ["p50"] });
  assert.doesNotMatch(textOf(), /~/);
  assert.match(textOf(true), /~1\.00 ms.*~ marks a figure/s);

  Object.assign(byRole[0].serializable, { disturbed: ["stale"] });
  assert.match(textOf(), /up to ~10 ms behind.*~ marks a figure/s);
  assert.equal(textOf(true).match(/~ marks a figure/g)?.length, 1);
});
