/** The checks of `leads` on histories that have the instances' traffic: reasons, short overlaps, idle time and TTLs. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { isAwaitingHolder } from "../../../../src/harness/apps/checks/failover.ts";
import { isSteppingDown } from "../../../../src/harness/apps/checks/holders.ts";
import { failoversOf } from "../../../../src/harness/apps/metrics/locks.ts";
import type { App } from "../../../../src/harness/apps/model/app.ts";
import { checkSome } from "../../checks/check-one.ts";
import { exit, fault, LEADS, PAUSED, recorded, resultOf, type Scenario, type Step } from "./scenario.ts";

const A = "w-n1";
const B = "w-n2";
const C = "w-n3";
const DEFAULT_LIMIT = { leads: { withinMs: undefined }, endsAt: 200 };

/** Sorts the steps, and gives each instance a lease of 60 s that is named after it. */
function tapped(steps: readonly Step[]): Step[] {
  const sessions = [A, B, C].flatMap((instance): Step[] => [
    [0, instance, { kind: "tapped" }],
    [0, instance, { kind: "connected", member: "n1" }],
    [0, instance, { kind: "contact", traffic: "lease" }],
    [0, instance, { kind: "lease-granted", lease: instance, ttlMs: 60_000 }],
  ]);
  return [...sessions, ...steps].sort(([a], [b]) => a - b);
}

const asks = (at: number, instance: string, key = "lock"): Step => [at, instance, { kind: "asked", key }];

function owns(at: number, instance: string, key = "lock", lease: string | null = instance): Step {
  return [at, instance, { kind: "key-owned", key, lease, asked: true, revision: null }];
}

function removed(at: number, instance: string, by: string, key = "lock"): Step {
  return [at, instance, { kind: "key-removed", key, by, earliestNs: at * 1e9, revision: null }];
}

/** The end is noticed 0.7 s late. Unless the lease expired, it was renewed 20 s before. */
function leaseEnds(at: number, instance: string, by = "expiry", lease = instance): Step {
  const renewedNs = (at - (by === "expiry" ? 60 : 20)) * 1e9;
  return [at + 0.7, instance, { kind: "lease-ended", lease, by, ttlMs: 60_000, earliestNs: at * 1e9, renewedNs }];
}

function takes(at: number, instance: string, key = "lock", line = "leading"): Step[] {
  return [asks(at - 0.002, instance, key), owns(at - 0.001, instance, key), [at, instance, line]];
}

function holds(from: number, to: number, instance: string, key = "lock", line = "leading"): Step[] {
  return [...takes(from, instance, key, line), [to, instance, "down"], removed(to + 0.001, instance, "owner", key)];
}

/** The class of the first finding, or else the verdict. */
function outcomeOf(check: string): (steps: readonly Step[], scenario?: Scenario) => string {
  return (steps, scenario) => {
    const { verdict, findings } = resultOf(check, tapped(steps), scenario);
    return findings[0]?.class ?? verdict;
  };
}

const exclusion = outcomeOf("app-exclusion");
const failover = outcomeOf("app-failover");
const fencing = outcomeOf("app-fencing");

/** A leads from 5 s until `until`, and B from 10 s on. */
const overlap = (until: number, ...more: Step[]): Step[] => [...holds(5, until, A), ...takes(10, B), ...more];

/** Twenty rounds, one every `period` seconds from 1 s on. */
function rounds(period: number, round: (at: number) => Step[]): Step[] {
  return Array.from({ length: 20 }, (_, i) => round(1 + i * period)).flat();
}

function waitsAt(seconds: number, steps: readonly Step[], scenario: Scenario = {}): boolean {
  const { planned, records } = recorded(tapped(steps), scenario);
  return isAwaitingHolder(planned[0] as App, records.slice(0, -1), scenario.events ?? [], seconds * 1e9);
}

test("without a reason, an overlap beyond the output delay fails, unless the plan allows it", () => {
  deepEqual([exclusion(overlap(10.5)), exclusion(overlap(10.6))], ["valid", "two holders"]);
  equal(exclusion(overlap(11), { stalled: [10, 11] }), "unknown");
  const allowed = { leads: { stepDownMs: 1000 } };
  deepEqual([exclusion(overlap(11.5), allowed), exclusion(overlap(11.6), allowed)], ["valid", "two holders"]);
});

test("the loss of the hold's own lease or key gives 2 s to step down, and a revocation the rest of the TTL", () => {
  for (const loss of [leaseEnds(9.9, A), removed(9.9, A, "other"), removed(9.9, A, "unknown")])
    deepEqual([exclusion(overlap(12.5, loss)), exclusion(overlap(12.6, loss))], ["valid", "two holders"]);
  const revocation = leaseEnds(9, A, "other");
  deepEqual([exclusion(overlap(49, revocation)), exclusion(overlap(50, revocation))], ["valid", "two holders"]);
  for (const unrelated of [
    leaseEnds(9.9, A, "owner"),
    leaseEnds(9.9, A, "expiry", "another lease"),
    leaseEnds(9.9, C),
    leaseEnds(11, A),
    removed(9.9, A, "owner"),
    removed(9.9, A, "other", "another key"),
  ])
    equal(exclusion(overlap(12, unrelated)), "two holders", JSON.stringify(unrelated));
});

test("waiver step-down stops at its limit and without a reason, and counts each overlap", () => {
  const concluded = (steps: Step[]): unknown[] => {
    const { outcome } = checkSome(["app-exclusion"], {}, { apps: recorded(tapped(steps)) });
    return [outcome.status, outcome.waived, outcome.notes.filter(({ kind }) => kind === "warning").length];
  };
  const twice = overlap(12, leaseEnds(9, A), leaseEnds(19, B), ...takes(20, C), [22, B, "down"]);
  deepEqual(concluded(twice), ["PASS", [{ by: "step-down", count: 2 }], 2]);
  for (const steps of [overlap(13, leaseEnds(9, A)), overlap(12)]) deepEqual(concluded(steps), ["FAIL", undefined, 0]);
});

test("an instance that announces a hold which it has already lost has time to step down", () => {
  const late: Step[] = [owns(1, A), leaseEnds(4, A), ...takes(5, B), [10, A, "leading"]];
  deepEqual(
    [12, 13].map((at) => exclusion([...late, [at, A, "down"]])),
    ["valid", "two holders"],
  );
});

test("a fault is a reason only if it met the hold, on the former holder or the store, and until recovery ends", () => {
  for (const events of [fault(6, 20, A), fault(6, 7, "n1"), fault(6, 7)])
    deepEqual([exclusion(overlap(12), { events }), exclusion(overlap(13), { events })], ["valid", "two holders"]);
  for (const events of [fault(6, 20, B), fault(6, 20, C), fault(1, 4, A), fault(11, 20, A)])
    equal(exclusion(overlap(12), { events }), "two holders");
  const scenario = { events: fault(6, 7, A), endsAt: 200 };
  deepEqual(
    [96, 98].map((at) => exclusion([...holds(5, at + 1, A), ...takes(at, B)], scenario)),
    ["valid", "two holders"],
  );
});

test("an overlap whose reason may be missing from the records is inconclusive, up to the time to step down", () => {
  const unobserved: Step = [1, A, { kind: "unobserved", reason: "too many records" }];
  deepEqual([exclusion(overlap(12, unobserved)), exclusion(overlap(13, unobserved))], ["unknown", "two holders"]);
  equal(exclusion(overlap(10.7), { endsAt: 10.8 }), "unknown");
});

test("records without traffic, as of release 4da1c54c, are checked by their lines and faults", () => {
  const lines = (steps: Step[]): Step[] => tapped(steps).filter(([, , what]) => typeof what === "string");
  const verdicts = (check: string, steps: Step[]): string[] =>
    [[], fault(6, 20, A)].map((events) => resultOf(check, lines(steps), { events }).verdict);
  deepEqual(verdicts("app-exclusion", overlap(12)), ["unknown", "valid"]);
  deepEqual(verdicts("app-failover", holds(5, 8, A)), ["unknown", "invalid"]);
  const { verdict, warnings } = resultOf("app-exclusion", lines(takes(1, A)));
  deepEqual([verdict, warnings], ["valid", undefined]);
});

test("a lock that excludes no instance never passes, however short its holds are and whatever fault is active", () => {
  const ownKeys = (length: number): Step[] =>
    rounds(length + 0.01, (at) =>
      [A, B, C].flatMap((name, i) => holds(at + i / 10, at + i / 10 + length, name, `lock/${name}`)),
    );
  deepEqual([exclusion(ownKeys(0.3)), exclusion(ownKeys(1.8))], ["unknown", "two holders"]);
  equal(exclusion(ownKeys(1.8), { events: fault(0.5, 59, "n1") }), "unknown");
  equal(exclusion(ownKeys(0.3), { leads: { stepDownMs: 0 } }), "unknown");
  equal(exclusion(ownKeys(0.3), { leads: { stepDownMs: 2000 } }), "valid");
  const ignoresRefusal = rounds(1, (at) => [
    ...holds(at, at + 0.3, A),
    asks(at, B),
    [at + 0.01, B, "leading"],
    [at + 0.3, B, "down"],
  ]);
  equal(exclusion(ignoresRefusal), "unknown");
});

test("short overlaps pass if the store's order explains them, or if they fill little of the holds", () => {
  const printsLate = (by: string): Step[] =>
    rounds(1, (at) => [
      ...takes(at, A),
      removed(at + 0.01, A, by),
      ...holds(at + 0.02, at + 0.3, B),
      [at + 0.3, A, "down"],
    ]);
  deepEqual([exclusion(printsLate("owner")), exclusion(printsLate("other"))], ["valid", "unknown"]);
  equal(exclusion(rounds(1, (at) => [...holds(at, at + 0.4, A), ...holds(at + 0.3, at + 0.7, B)])), "valid");
});

test("the results say which situations arose, and a pass warns of the others", () => {
  const cut = { events: fault(6, 20, A) };
  const tested = (...steps: Step[]): string[] =>
    ["app-exclusion", "app-failover"]
      .flatMap((check) => resultOf(check, tapped([...takes(1, A), ...steps]), cut).situations ?? [])
      .flatMap(({ tests, arose }) => (arose ? tests : []));
  const expiry = [leaseEnds(9, A), ...takes(10, B)];
  deepEqual(tested(asks(2, B, "another key")), []);
  deepEqual(tested(asks(2, B)), ["exclusion"]);
  deepEqual(tested([6, A, exit(null, true)], ...expiry), ["exclusion", "failover"]);
  deepEqual(tested([8, A, "down"], ...expiry), ["exclusion", "stepping down", "failover"]);
  // The holder gives up its lease of 5 s at 8 s, and revokes it itself. That is a decision only if it was overdue.
  const gaveUp = (renewedAt: number): Step[] => [
    [8, A, "down"],
    [
      8.1,
      A,
      { kind: "lease-ended", lease: A, by: "owner", ttlMs: 5000, earliestNs: 8.1e9, renewedNs: renewedAt * 1e9 },
    ],
  ];
  deepEqual(
    [tested(...gaveUp(2)), tested(...gaveUp(7))].map((names) => names.includes("stepping down")),
    [true, false],
  );
  const { verdict, warnings } = resultOf("app-failover", tapped(takes(1, A)), cut);
  deepEqual([verdict, warnings], ["valid", ["w: failover was not tested, which needs a holder that lost the lock."]]);
});

test("the default limit of a failover follows the TTL of the lock's lease, and the run waits for it", () => {
  const otherLease: Step = [0, A, { kind: "lease-granted", lease: "cache", ttlMs: 3_600_000 }];
  const killed: Step[] = [otherLease, ...takes(1, A), [2, A, exit(null, true)]];
  const scenario = { ...DEFAULT_LIMIT, events: fault(2, 3, A) };
  const replacedAt = (at: number): Step[] => [...killed, ...takes(at, B)];
  deepEqual(
    [62, 93, 94].map((at) => failover(replacedAt(at), scenario)),
    ["valid", "valid", "no holder"],
  );
  equal(failover(replacedAt(62), { ...scenario, leads: { withinMs: 30_000 } }), "no holder");
  const events = [...scenario.events, { atNs: 50e9, kind: "leader", member: "n2", term: 3 } as const];
  deepEqual(
    [140, 141].map((at) => failover(replacedAt(at), { ...scenario, events })),
    ["valid", "no holder"],
  );
  deepEqual(
    [93, 94].map((at) => waitsAt(at, killed, scenario)),
    [true, false],
  );
  deepEqual(
    [93, 94].map((at) => waitsAt(at, [], scenario)),
    [true, false],
  );
  deepEqual(
    [93, 94].map((at) => outcomeOf("app-exits")([[at, A, exit(1)]], scenario)),
    ["valid", "unexpected exit"],
  );
});

test("without a TTL, the default limit fails only an application that was seen to have no lease", () => {
  const steps = tapped([
    [1, A, "leading"],
    [2, A, exit(1)],
  ]);
  const leaseless = steps.filter(([, , what]) => typeof what === "string" || !("ttlMs" in what));
  equal(resultOf("app-failover", leaseless, DEFAULT_LIMIT).verdict, "invalid");
  const unobserved: Step = [3, A, { kind: "unobserved", reason: "it uses the v2 API" }];
  equal(resultOf("app-failover", [...leaseless, unobserved], DEFAULT_LIMIT).verdict, "unknown");
});

test("a lock that its holder released is idle, until an instance asks for it", () => {
  const done = holds(1, 2, A, "lock/694d7a1b2c3d4e01");
  equal(failover(done), "valid");
  equal(failover([...done, ...holds(40, 41, B)]), "valid");
  equal(failover([...takes(1, A), removed(2, A, "owner"), [2, A, exit(0)]]), "valid");
  equal(failover([...done, owns(0.9995, A, "result", null), owns(3, B, "services/b"), asks(3, C)]), "valid");
  equal(failover([...done, owns(1.5, B, "lock/694d7a1b2c3d4e02")]), "no holder");
  equal(failover([...done, ...rounds(1, (at) => [asks(at, B)])]), "no holder");
  deepEqual([waitsAt(4, done), waitsAt(4, [...done, asks(3, B)])], [false, true]);
});

test("a lock is not idle after a crash, a loss, or a release under a fault or in its recovery", () => {
  equal(failover([...takes(1, A), removed(2, A, "owner"), [2, A, exit(1)]]), "no holder");
  equal(failover([...holds(1, 5, A), removed(4, A, "unknown")]), "no holder");
  const scenario = { events: fault(4, 6, "n1"), endsAt: 200 };
  deepEqual(
    [5, 96, 97].map((at) => failover(holds(3, at, A), scenario)),
    ["no holder", "no holder", "valid"],
  );
  equal(failover([...holds(3, 5, A), ...holds(7, 8, B)], scenario), "valid");
  // A short lock's work may just have ended.
  equal(failover([...holds(1, 2, B), ...holds(3, 5, A)], scenario), "unknown");
});

test("a run does not wait for the handovers and overlaps that begin after its load", () => {
  const busy = [...holds(58, 59.9, A), asks(59, B)];
  const loadUntil = (at: number): Scenario => ({ events: [{ atNs: at * 1e9, kind: "phase-ended", phase: "p" }] });
  deepEqual([failover(busy, loadUntil(59)), failover(busy, loadUntil(60))], ["valid", "unknown"]);
  const records = recorded(tapped([...takes(1, A), ...takes(10, B)])).records.slice(0, -1);
  deepEqual(
    [9e9, 10e9].map((latestNs) => isSteppingDown(LEADS, records, 11e9, latestNs)),
    [false, true],
  );
});

test("idle time is no failover, but the wait of an instance that asked is", () => {
  const failovers = (...more: Step[]): readonly number[] =>
    failoversOf(recorded(tapped([...holds(1, 2, A), ...takes(9, B), ...more])).records, []);
  deepEqual([failovers(), failovers(owns(1.5, B))], [[], [7e9]]);
});

test("a lower token on a short hold needs a reason, or a line that was merely late", () => {
  const lower = (at: number): Step[] => [
    ...holds(1, 1.1, A, "lock", "leading 2"),
    ...holds(at, at + 0.1, B, "lock", "leading 1"),
  ];
  deepEqual([fencing(lower(1.5)), fencing(lower(1.6))], ["valid", "token regression"]);
  equal(fencing(lower(5), { events: fault(0.5, 4.9, B) }), "valid");
});

test("named locks are checked separately, and a line without a name releases all of them", () => {
  const leads = { from: "^got (?<name>\\w+) (?<token>\\d+)", until: "^freed (?<name>\\w+)|^down", lock: "name" };
  const got = (at: number, instance: string, name: string, token: number): Step[] =>
    takes(at, instance, `locks/${name}`, `got ${name} ${token}`);
  const spread = [...got(1, A, "x", 5), ...got(2, A, "y", 1), ...got(3, B, "z", 1)];
  deepEqual(
    [exclusion, failover, fencing].map((check) => check(spread, { leads })),
    ["valid", "valid", "valid"],
  );
  const after = (line: string): Step[] => [...spread, [4, A, line], ...got(5, C, "x", 4)];
  deepEqual(
    ["freed x", "down", "freed y"].map((line) => exclusion(after(line), { leads })),
    ["valid", "valid", "two holders"],
  );
  match(resultOf("app-exclusion", tapped(after("freed y")), { leads }).summary, /w-n1 and w-n3 both held "x"/);
  equal(fencing(after("freed x"), { leads }), "token regression");
  equal(failover([...spread, [4, B, exit(1)]], { leads }), "no holder");
  equal(failover([...spread, [4, A, "freed x"], removed(4, A, "owner", "locks/x")], { leads }), "valid");
});

test("a holder that has lost a short lock has time to step down only once, however many successors follow", () => {
  const stuck = (length: number, until: number): Step[] => [
    ...takes(5, A),
    leaseEnds(9, A),
    ...rounds(1.1, (at) => holds(9 + at, 9 + at + length, B)),
    [until, A, "down"],
  ];
  deepEqual([exclusion(stuck(1, 12.4)), exclusion(stuck(1, 14))], ["valid", "two holders"]);
  deepEqual([exclusion(stuck(0.2, 12.4)), exclusion(stuck(0.2, 14))], ["valid", "unknown"]);
  // The rightful holder meets two instances that each announce a hold which is over.
  const stale = [B, C].flatMap((name, i): Step[] => [
    owns(1 + i, name),
    leaseEnds(1.5 + i, name),
    [10 + 10 * i, name, "leading"],
    [11 + 10 * i, name, "down"],
  ]);
  equal(exclusion([...takes(5, A), ...stale]), "valid");
});

test("a holder that never asked for a lock has not tested exclusion", () => {
  match(resultOf("app-exclusion", tapped([[1, A, "leading"]])).warnings?.[0] ?? "", /exclusion was not tested/);
});

test("a key that its holder left behind when it finished is no request for the lock", () => {
  const finished: Step[] = [...takes(1, A), [2, A, exit(0)]];
  deepEqual([failover(finished), failover([...finished, owns(1.5, B)])], ["valid", "no holder"]);
});

test("a request for the lock of one job is none for that of another, although their ids look like waiters", () => {
  const leads = { from: "^got (?<job>\\S+)", lock: "job" };
  const jobs = (keyOf: (job: string) => string): Step[] =>
    ["10000001", "10000002"].flatMap((job, i) => holds(1 + 20 * i, 20 + 20 * i, A, keyOf(job), `got ${job}`));
  const named = jobs((job) => `jobs/${job}`);
  const hashed = jobs((job) => `jobs/${job.replaceAll("0", "f")}`);
  deepEqual([failover(named, { leads }), failover(hashed, { leads })], ["valid", "unknown"]);
});

test("holds that are too short for the probes are no lack of a holder", () => {
  const app = { probe: { command: ["p"], everyMs: 500, timeoutMs: 5000 } };
  const verdictOf = (steps: Step[]): string => {
    const { planned, records } = recorded(tapped([...holds(0.1, 0.5, A), ...steps]));
    const apps = { planned: planned.map((plain) => ({ ...plain, ...app })), records, hostStalls: [] };
    return checkSome(["app-failover"], {}, { apps }).verdict;
  };
  equal(verdictOf(rounds(1, (at) => [asks(at, B), owns(at + 0.1, B), removed(at + 0.2, B, "owner")])), "unknown");
  equal(verdictOf(rounds(1, (at) => [asks(at, B)])), "invalid");
});

test("an overlap names a key of `leads` that had no effect", () => {
  const summary = (steps: Step[], leads = {}): string => resultOf("app-exclusion", tapped(steps), { leads }).summary;
  const unlocked = [...takes(1, A), removed(2, A, "owner"), ...takes(3, B)];
  match(summary(unlocked), /`leads.until` never ended a hold/);
  match(summary([...unlocked, [8, A, "down"]]), /a new holder\.$/);
  match(summary(unlocked, { lock: "shrd" }), /no line had the "shrd"/);
});

/** A has lost its lease, and B leads beside it from 10 s on. */
const STALE_HOLDER = [...takes(5, A), leaseEnds(9.9, A), ...takes(10, B)];
const killed = (at: number, instance: string): Step => [at, instance, exit(null, true)];

test("an overlap that a second fault ended within the time to step down is undecided", () => {
  const cases: [name: string, at: number, members: string[], steps: Step[], expected: string][] = [
    ["both are killed", 11, [A, B], [killed(11.01, B), killed(11.02, A)], "unknown"],
    ["killed within the output delay", 10.2, [A], [killed(10.21, A)], "unknown"],
    ["frozen", 11, [A], [[11.01, A, PAUSED]], "unknown"],
    ["steps down when told to stop", 11, [A], [[11.01, A, "down"], killed(11.1, A)], "unknown"],
    ["outlives its successor", 11, [B], [killed(11.01, B)], "unknown"],
    ["steps down in time without a successor", 11, [B], [killed(11.01, B), [12, A, "down"]], "valid"],
    ["steps down while cut off", 11, [A], [[12, A, "down"]], "valid"],
    ["exits voluntarily", 11, [A], [[12, A, exit(1)]], "valid"],
    ["is slow to stop in the first fault", 9, [A], [killed(11, A)], "valid"],
    ["a standby is killed", 11, [C], [killed(11.01, C), [12, A, "down"]], "valid"],
    ["killed too late", 13, [A], [killed(13.01, A)], "two holders"],
  ];
  for (const [name, at, members, steps, expected] of cases)
    equal(exclusion([...STALE_HOLDER, ...steps], { events: fault(at, 20, ...members) }), expected, name);
  const handover = [...takes(5, A), removed(9.9, A, "owner"), ...takes(10, B), killed(10.21, A)];
  equal(exclusion(handover, { events: fault(10.2, 20, A) }), "valid");
});

test("an undecided overlap names the fault, and a run of 0.3.0 keeps its pass", () => {
  const steps = tapped([...STALE_HOLDER, killed(11.01, A)]);
  const events = fault(11, 20, A);
  match(resultOf("app-exclusion", steps, { events }).summary, /until fault f11 ended that within the 2.0 s allowed/);
  const apps = recorded(steps);
  const records = apps.records.map((record) => (record.kind === "ended" ? { ...record, revision: undefined } : record));
  equal(checkSome(["app-exclusion"], { events }, { apps: { ...apps, records } }).checks[0].verdict, "valid");
});
