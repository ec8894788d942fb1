/** A run whose load got no successful response is inconclusive, even if the harness's final reads succeed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { RunRecords } from "../../../src/harness/history/run-history.ts";
import { FINAL_PHASE } from "../../../src/harness/model/history.ts";
import { CHECK_NAMES } from "./check-one.ts";
import { simulate } from "./simulated.ts";

const SHAPE = {
  operations: 40,
  keys: 3,
  clients: 4,
  members: 3,
  watchers: 2,
  unknown: 0,
  serializable: 50,
  writes: 50,
};
const REFUSED = { kind: "failed", reason: "resource exhausted: etcdserver: mvcc: database space exceeded" } as const;
const OPTIONS = { checks: CHECK_NAMES, windows: [], interruptedBy: null, nowMs: () => 0, leases: 1 } as const;

/** A history in which only the final reads and the first `answered` requests of the load succeed. */
function refusing(answered = 0): RunRecords {
  const empty = simulate(new Prng(1), { ...SHAPE, operations: 0 });
  const load = simulate(new Prng(2), { ...SHAPE, writes: 0 }).operations.filter(({ phase }) => phase !== FINAL_PHASE);
  const operations = load.map((each, i) => (i < answered ? each : { ...each, outcome: REFUSED }));
  const request = { from: "k", to: "l", limit: 0, revision: 0, countOnly: false, stream: false };
  const times = { member: "n1", startNs: 0, endNs: 1 };
  return {
    ...empty,
    operations: [...operations, ...empty.operations],
    leases: [{ type: "lease", lease: "a1", action: "grant", ...times, outcome: REFUSED }],
    lists: [{ type: "list", request, ...times, outcome: REFUSED }],
    events: [{ kind: "phase-started", phase: "load", atNs: 0 }, ...empty.events],
  };
}

test("if no request of the load succeeded, every check is inconclusive and the phase is reported", () => {
  const records = refusing();
  assert.ok(records.operations.some(({ phase, outcome }) => phase === FINAL_PHASE && outcome.kind === "ok"));
  const { checks, verdict, exitCode, silentPhases } = runChecks(records, OPTIONS);
  assert.deepEqual(
    checks.map(({ check, verdict, judged }) => ({ check, verdict, judged })),
    CHECK_NAMES.map((check) => ({ check, verdict: "unknown", judged: 0 })),
  );
  for (const { summary } of checks) assert.match(summary, /^No .*: nothing to check\.$/);
  assert.deepEqual([verdict, exitCode], ["unknown", 3]);
  assert.deepEqual(silentPhases, [{ phase: "load", requests: 40, answered: 0, reason: REFUSED.reason }]);
});

test("a phase is unresponsive if under 10% of its requests succeed, or if it has none", () => {
  const silent = (answered: number) => runChecks(refusing(answered), OPTIONS).silentPhases;
  assert.equal(silent(3)?.[0]?.answered, 3);
  assert.deepEqual(silent(4), []);
  const idle = { ...refusing(4), operations: [] };
  assert.deepEqual(runChecks(idle, OPTIONS).silentPhases, [{ phase: "load", requests: 0, answered: 0, reason: "" }]);
});

test("a final read can still prove a violation", () => {
  const records = refusing();
  const operations = records.operations.map((each) => {
    if (each.phase !== FINAL_PHASE || each.outcome.kind !== "ok") return each;
    const kv = { value: "phantom", createRevision: 1, modRevision: 1, version: 1 };
    return { ...each, outcome: { kind: "ok" as const, response: { kind: "get" as const, revision: 1, kv } } };
  });
  assert.equal(runChecks({ ...records, operations }, OPTIONS).exitCode, 2);
});

test("every check reports how many operations of the load it checked", () => {
  const { header, ...records } = simulate(new Prng(1), { ...SHAPE, lists: 10 });
  const load = records.operations.filter(({ phase, outcome }) => phase !== FINAL_PHASE && outcome.kind === "ok");
  const isSerializable = ({ request }: (typeof load)[number]) => request.kind === "get" && request.serializable;
  const { checks } = runChecks({ header, ...records, leases: [] }, OPTIONS);
  const judged = Object.fromEntries(checks.map(({ check, judged }) => [check, judged]));
  assert.equal(judged["linearizable"], load.filter((each) => !isSerializable(each)).length);
  assert.equal(judged["serializable"], load.filter(isSerializable).length);
  assert.equal(judged["watch"], records.watchEvents.length);
  const changed = load.filter(({ request, outcome }) => {
    if (outcome.kind !== "ok" || request.kind === "get") return false;
    return outcome.response.kind !== "delete" || outcome.response.deleted > 0;
  });
  assert.equal(judged["converged"], changed.length);
  assert.ok((judged["lists"] ?? 0) > 0);
});

test("for a history without a plan, checks with nothing to check are omitted", () => {
  const { header, ...records } = simulate(new Prng(1), { ...SHAPE, serializable: 0, watchers: 0 });
  const bare = { header, ...records, leases: [], events: [] };
  const { checks, verdict, exitCode } = runChecks(bare, { ...OPTIONS, unplanned: true });
  assert.deepEqual(
    checks.map(({ check }) => check),
    ["linearizable", "converged", "hashes"],
  );
  assert.equal(runChecks(bare, OPTIONS).exitCode, 3);
  assert.deepEqual([verdict, exitCode], ["unknown", 3], "the history has no convergence event");
  const nothing = runChecks({ ...bare, operations: [] }, { ...OPTIONS, unplanned: true });
  assert.deepEqual([nothing.checks, nothing.headline, nothing.exitCode], [[], "Nothing was checked", 3]);
});
