/**
 * No false positives: no check reports a violation for any history of a correct store. Set FAULTLINE_SEED=new
 * FAULTLINE_RUNS=100 to try many more.
 */

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { RunRecords } from "../../../src/harness/history/run-history.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import type { Finding, VerdictKind } from "../../../src/harness/model/verdict.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { CHECK_NAMES } from "./check-one.ts";
import { type Shape, simulate } from "./simulated.ts";
import { leaseScene, simulateLease } from "./simulated-leases.ts";

function shapeOf(prng: Prng, operations: number): Shape {
  return {
    operations,
    keys: 1 + prng.below(5),
    clients: 1 + prng.below(6),
    members: 1 + prng.below(3),
    watchers: prng.below(7),
    unknown: prng.pick([0, 0, 10, 40]),
    serializable: prng.pick([0, 40]),
    writes: prng.pick([30, 60, 90]),
    conditional: prng.pick([0, 50, 100]),
    lists: prng.below(20),
    tickNs: prng.pick([1, 2.5e5, 1e6]),
    others: prng.below(4) === 0,
    ...(prng.below(3) === 0 ? { values: 2 } : {}),
    ...(prng.below(3) === 0 ? { anew: 40 } : {}),
  };
}

/** The history of a run interrupted at `atNs`: requests in flight have unknown outcomes, and there is no final wait. */
function truncated(records: RunRecords, atNs: number): RunRecords {
  const isOver = ({ endNs }: { readonly endNs: number }): boolean => endNs <= atNs;
  const hadCome = (record: { readonly atNs: number }): boolean => record.atNs <= atNs;
  const operations = records.operations
    .filter(({ startNs }) => startNs <= atNs)
    .map((each): OperationRecord => {
      return isOver(each) ? each : { ...each, endNs: atNs, outcome: { kind: "unknown", reason: "the run was over" } };
    });
  return {
    ...records,
    operations,
    watchEvents: records.watchEvents.filter(hadCome),
    watchers: records.watchers.filter(hadCome),
    leases: records.leases.filter(isOver),
    events: [],
    lists: (records.lists ?? []).filter(isOver),
    compactions: (records.compactions ?? [])
      .filter(({ startNs }) => startNs <= atNs)
      .map((each) => (isOver(each) ? each : { ...each, endNs: atNs, outcome: { kind: "unknown", reason: "over" } })),
  };
}

/** The history without its optional fields, as other tools and older versions write it. */
function bare(records: RunRecords): RunRecords {
  return {
    ...records,
    watchEvents: records.watchEvents.map(({ createRevision, previous, response, ...event }) => event),
    watchers: records.watchers.map(({ response, ...watcher }) => watcher),
  };
}

function resultsOf(records: RunRecords): {
  readonly findings: readonly Finding[];
  readonly kinds: readonly VerdictKind[];
} {
  const options = { checks: CHECK_NAMES, windows: [], interruptedBy: null, nowMs: () => 0 };
  const { checks } = runChecks(records, options);
  return { findings: checks.flatMap(({ findings }) => findings), kinds: checks.map(({ verdict }) => verdict) };
}

test("no check reports a correct store's history, whether complete, truncated or without optional fields", async () => {
  let decided = 0;
  const property = fc.property(fc.nat(), fc.integer({ min: 1, max: 60 }), leaseScene, (seed, operations, lease) => {
    const prng = new Prng(seed);
    const records = { ...simulate(prng, shapeOf(prng, operations)), leases: simulateLease(lease) };
    const whole = resultsOf(records);
    deepEqual(whole.findings, []);
    decided += whole.kinds.filter((kind) => kind === "valid").length;
    deepEqual(resultsOf(bare(records)).findings, []);
    deepEqual(resultsOf(truncated(records, prng.pick(records.operations).endNs)).findings, []);
  });
  await fc.assert(property, { numRuns: 300 });
  equal(decided > runs(300) * 4, true, `only ${decided / runs(300)} of six checks passed on average`);
});

test("no check confuses a put and a rewrite of unknown outcome that have the same value", async () => {
  const ambiguous = { keys: 1, unknown: 40, writes: 90, conditional: 0, values: 2, anew: 40 };
  const property = fc.property(fc.nat(), fc.integer({ min: 3, max: 14 }), (seed, operations) => {
    const prng = new Prng(seed);
    const records = { ...simulate(prng, { ...shapeOf(prng, operations), ...ambiguous }), leases: [] };
    deepEqual(resultsOf(records).findings, []);
    deepEqual(resultsOf(bare(records)).findings, []);
  });
  await fc.assert(property, { numRuns: 300 });
});

test("no check reports a correct store's history from only the fields that Kubernetes reads", async () => {
  const traits = { profile: "kubernetes", deviations: [] } as const;
  const property = fc.property(fc.nat(), fc.integer({ min: 1, max: 60 }), (seed, operations) => {
    const prng = new Prng(seed);
    const records = simulate(prng, { ...shapeOf(prng, operations), serializable: 0, conditional: 100, anew: 0 });
    deepEqual(resultsOf({ ...records, leases: [], header: { ...records.header, traits } }).findings, []);
  });
  await fc.assert(property, { numRuns: 150 });
});
