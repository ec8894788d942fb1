/** Liveness in long runs: errors do not average out, and epochs reach the verdict of the whole history. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { LivenessOptions } from "../../../../src/harness/checks/liveness/liveness.ts";
import { measuredIntervals } from "../../../../src/harness/metrics/intervals.ts";
import type { AccountEntry } from "../../../../src/harness/model/account.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { DEADLINE_REASON, type OperationRecord } from "../../../../src/harness/model/history.ts";
import type { Phase } from "../../../../src/harness/model/plan.ts";
import { slowTest } from "../../../support/effort.ts";
import { agreed, assertFlat, inEpochs } from "../carried-state.ts";
import type { PartialHistory } from "../check-one.ts";
import { leaseRecord } from "../simulated-leases.ts";

const S = 1e9;
const REFUSED = { outcome: "failed", reason: "internal: boom" } as const;
const TIMED_OUT = { outcome: "unknown", reason: DEADLINE_REASON } as const;
const OPEN = { kind: "open", ratePerSecond: 100, arrivals: "even" } as const;

interface Scenario extends PartialHistory {
  readonly seconds?: number;
  readonly loop?: Phase["loop"];
  /** How the 100 puts of a second differ from successes. */
  readonly puts?: (second: number) => Partial<AccountEntry> | false;
  readonly liveness?: Partial<LivenessOptions>;
}

function runOf({ seconds = 3000, loop = OPEN, puts, liveness, ...history }: Scenario) {
  const phase = { name: "soak", loop, durationMs: seconds * 1000, mix: { put: 1 }, measured: true };
  const atNs = seconds * S;
  const events: RunEvent[] = [
    { atNs: 0, kind: "phase-started", phase: "soak" },
    ...(history.events ?? []),
    { atNs, kind: "phase-ended", phase: "soak" },
    { atNs, kind: "converged", converged: true, revisions: {}, unserved: {} },
    { atNs, kind: "recovery-probed", startNs: atNs, members: ["n1"], shapes: ["put"], failures: [] },
  ];
  const account = Array.from({ length: puts ? seconds : 0 }, (_, second): AccountEntry => {
    const times = { startNs: second * S, endNs: (second + 0.5) * S };
    return { workload: "mix", shape: "put", member: "n1", outcome: "ok", count: 100, ...times, ...puts?.(second) };
  });
  const limits = { faults: [], thresholds: [], electionTimeoutMs: 1000, deadlineMs: 2000, hasQuota: false };
  const intervals = measuredIntervals([phase], events, atNs);
  return {
    ...history,
    seconds,
    events,
    options: { liveness: { ...limits, intervals, hostStalls: [], account, ...liveness } },
  };
}

/** The evidence about liveness as lines, which must be the same whole and in epochs. */
function livenessOf(scenario: Scenario): string {
  const run = runOf(scenario);
  return agreed(
    run,
    ({ outcome }) =>
      [...outcome.reasons, ...outcome.notes]
        .filter(({ subject, coverage }) => subject === "liveness" && coverage === undefined)
        .flatMap(({ kind, summary, details = [] }) => [`${kind}: ${summary}`, ...details])
        .join("\n"),
    [run.seconds > 1000 ? 149 : run.seconds > 200 ? 23 : 7],
  );
}

const between = (from: number, to: number, entry: Partial<AccountEntry>) => (second: number) =>
  second >= from && second < to && entry;
const faultsEvery = (period: number, seconds: number): RunEvent[] =>
  Array.from({ length: seconds / period }, (_, i): RunEvent[] => [
    { atNs: (i * period + 50) * S, kind: "fault-injected", fault: "cut", members: ["n1"], description: "" },
    { atNs: (i * period + 60) * S, kind: "fault-healed", fault: "cut" },
  ]).flat();

slowTest("two minutes of failed writes fail a long run wherever they fall, and are reported once", () => {
  for (const from of [0, 1, 1019, 1020, 1035, 2887])
    match(
      livenessOf({ seconds: 3007, puts: between(from, from + 120, REFUSED) }),
      /^liveness: .* 100 % of put requests .*boom$/,
    );
});

slowTest("so do two minutes in which a closed loop hangs, although it sends few requests then", () => {
  const loop = { kind: "closed", concurrency: 1 } as const;
  for (const from of [0, 181, 209, 487]) {
    const puts = (second: number) => between(from, from + 120, { ...TIMED_OUT, count: 1 })(second) || { count: 10_000 };
    match(livenessOf({ seconds: 607, loop, puts }), /^liveness: .* 100 % of put requests/);
  }
});

test("a window of three minutes may have 5 % of errors and no more, and each request counts once", () => {
  match(livenessOf({ puts: between(895, 904, REFUSED) }), /^pass: 900 errors in 300,000 requests/);
  match(livenessOf({ puts: between(895, 905, REFUSED) }), /^liveness: .*\(1,000 of 18,000, limit 5 %\)/);
});

test("a phase of up to half an hour may have its 5 % of errors in one burst", () => {
  const puts = between(895, 905, REFUSED);
  match(livenessOf({ seconds: 1800, puts }), /^pass: 1,000 errors/);
  match(livenessOf({ seconds: 1801, puts }), /^liveness/);
});

test("a threshold that raises the limit allows its errors in one burst, but no more of them", () => {
  const under = (limit: number): string => {
    const thresholds = [{ text: "", figure: "put.soak.errors", comparison: "<", limit } as const];
    return livenessOf({ puts: between(900, 1200, REFUSED), liveness: { thresholds } });
  };
  match(under(0.11), /^warning: 30,000 of .* allows that\npass: 30,000 errors/);
  match(under(0.09), /^liveness: .*limit 9 %/);
});

test("a shape that is too rare for any window is evaluated over its gap", () => {
  const puts = (second: number) => second % 100 === 90 && { ...REFUSED, shape: "compaction", count: 1 };
  match(livenessOf({ puts }), /^liveness: .*compaction requests .*\(30 of 30,/);
});

test("a stall that is measured epochs later excuses timeouts, but no refusals and no later outage", () => {
  const liveness = { hostStalls: [{ startNs: 100 * S, endNs: 150 * S, resource: "cpu" } as const] };
  const stalled = between(100, 150, TIMED_OUT);
  match(livenessOf({ seconds: 600, liveness, puts: stalled }), /^inconclusive: .* The host stalled /);
  match(livenessOf({ seconds: 600, liveness, puts: between(100, 150, REFUSED) }), /^liveness/);
  match(
    livenessOf({ liveness, puts: (second) => stalled(second) || between(900, 920, TIMED_OUT)(second) }),
    /^liveness/,
  );
});

test("an injection that is found to have failed epochs later excuses the errors since its start", () => {
  const faults = [{ name: "cut", phase: "soak", atMs: 200_000 }] as LivenessOptions["faults"];
  const events = [{ atNs: 240 * S, kind: "fault-unproven", fault: "cut", cause: "no-effect", reason: "" } as const];
  match(
    livenessOf({ seconds: 600, events, liveness: { faults }, puts: between(200, 240, REFUSED) }),
    /^pass: 0 errors/,
  );
});

test("a timeout that a request of the next segment overtakes is lost, unless an election is seen later", () => {
  const operations = Array.from({ length: 21 }, (_, id): OperationRecord => {
    const startNs = id < 20 ? 6.9 * S : 7 * S;
    const request = { kind: "get", key: "k", serializable: false } as const;
    const sent = {
      type: "operation",
      id,
      client: id,
      member: "n1",
      phase: "soak",
      request,
      intendedNs: startNs,
      startNs,
    } as const;
    if (id < 20) return { ...sent, endNs: 12 * S, outcome: { kind: "unknown", reason: DEADLINE_REASON } };
    return { ...sent, endNs: 7.1 * S, outcome: { kind: "ok", response: { kind: "get", revision: 1, kv: null } } };
  });
  const run = {
    seconds: 100,
    operations,
    liveness: { hostStalls: [{ startNs: 6 * S, endNs: 9 * S, resource: "cpu" } as const] },
  };
  const events = [0, 14.5].map((second, term) => ({ atNs: second * S, kind: "leader", member: "n1", term }) as const);
  match(livenessOf(run), /^liveness/);
  match(livenessOf({ ...run, events }), /^inconclusive/);
});

test("waived errors and dropped requests are counted once over the run", () => {
  const full = between(100, 400, { outcome: "failed", reason: "database space exceeded" });
  match(
    livenessOf({ seconds: 600, puts: full, liveness: { hasQuota: true } }),
    /warning: 30,000 of 60,000 put requests/,
  );
  const dropped = between(100, 200, { outcome: "not-sent", reason: "dropped", heldUpBy: "generator" });
  match(livenessOf({ seconds: 600, puts: dropped }), /^inconclusive: .* 10,000 requests never sent, from 100\.0 s on/);
});

slowTest("the state and the evidence stay bounded in one long gap and over many failing ones", () => {
  assertFlat(runOf({ puts: (second) => second % 2 === 0 && { ...REFUSED, reason: `internal: ${second}` } }), 60);
  const failing = { seconds: 6000, events: faultsEvery(100, 6000), puts: () => REFUSED };
  assertFlat(runOf(failing), 100);
  equal(livenessOf(failing).split("\n").length, 21);
});

test("a lease that does not expire is reported once, however many epochs see it", () => {
  const requests = (action: "keepalive" | "time-to-live") => [
    leaseRecord("grant", 0, 0, 2),
    ...Array.from({ length: 200 }, (_, second) => leaseRecord(action, second + 1, second + 1, 2)),
  ];
  match(
    livenessOf({ seconds: 300, leases: requests("time-to-live") }),
    /^liveness: .* did not expire in .*\(0\.000 s to 200\.000 s.*$/,
  );
  match(livenessOf({ seconds: 300, leases: requests("keepalive") }), /^pass/);
});

test("a stall goes on excusing a wait in the epochs that are no longer given it", () => {
  const leases = [leaseRecord("grant", 0, 0, 2), leaseRecord("time-to-live", 40, 40, 2)];
  const hostStalls = [{ startNs: S, endNs: 39 * S, resource: "cpu", cause: "freeze" } as const];
  const { interim } = inEpochs(runOf({ leases, liveness: { hostStalls } }), 300);
  deepEqual(new Set(interim.map(({ cause }) => cause)), new Set(["host-stall"]));
});

test("unanswered progress requests and a late handover are found across epochs", () => {
  const watcher = { type: "watcher", watcher: 0, member: "n1", revision: 1, reason: "" } as const;
  const watchers = [1, 5, 10, 15, 50].map(
    (second) => ({ ...watcher, atNs: second * S, what: second === 1 ? "opened" : "progress-requested" }) as const,
  );
  match(livenessOf({ seconds: 200, watchers }), /^liveness: .* none of 4 progress requests/);
  const lock = { type: "lock", name: "l", lease: "a1", member: "n1", startNs: S } as const;
  const leader = { lease: "a1", value: "", createRevision: 2, modRevision: 2 };
  const locks = [
    { ...lock, action: "leader", endNs: 2 * S, outcome: { kind: "ok", revision: 2, leader } },
    { ...lock, action: "lock", endNs: 100 * S, outcome: { kind: "ok", revision: 2 } },
  ] as const;
  match(livenessOf({ seconds: 200, locks }), /^liveness: .* did not answer its lock call/);
});

/** Thirty streams that are open for `seconds`, and all break at each of these times. */
function watched(seconds: number, breaks: readonly number[], events: readonly RunEvent[] = []): string {
  const entryAt = (second: number): AccountEntry => {
    const times = { startNs: second * S, endNs: second * S };
    return { workload: "watchers", shape: "watch-stream", member: "n1", outcome: "ok", count: 30, ...times };
  };
  const account = [
    { ...entryAt(0), workload: "mix", shape: "put" },
    ...Array.from({ length: seconds }, (_, second) => entryAt(second)),
    ...breaks.map((second) => ({ ...entryAt(second), ...REFUSED })),
  ];
  return livenessOf({ seconds, events, liveness: { account } });
}

test("broken watch streams count against the time that streams were open, which is no request", () => {
  match(watched(38, [10, 20]), /^pass: 0 errors in 30 requests with no fault active, and 60 broken watch streams;/);
  match(
    watched(37, [10, 20]),
    /^liveness: .* \(watchers\) broke 60 times .*\(5.13 % with 1,110 s of open streams.*boom$/,
  );
});

test("an election or an exit explains the breaks around it, even from the next epoch, and no others", () => {
  const election: RunEvent[] = [
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    { atNs: 7.5 * S, kind: "leader", member: "n1", term: 3 },
  ];
  const exit: RunEvent[] = [
    {
      atNs: 7.5 * S,
      kind: "member-exited",
      member: "n1",
      code: null,
      signal: "SIGKILL",
      planned: false,
      crashed: false,
    },
    { atNs: 9 * S, kind: "member-started", member: "n1", pid: 1 },
  ];
  for (const events of [election, exit]) {
    match(watched(15, [6.5], events), /^pass: /);
    match(watched(15, [4], events), /^liveness: /);
  }
});
