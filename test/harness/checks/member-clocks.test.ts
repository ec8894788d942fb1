/** How a changed clock rate scales the bounds of the checks, and what it does not excuse. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLease } from "../../../src/harness/checks/lease.ts";
import { checkLiveness } from "../../../src/harness/checks/liveness/liveness.ts";
import { checkLocks } from "../../../src/harness/checks/lock.ts";
import { MemberClocks } from "../../../src/harness/checks/member-clocks.ts";
import { checkRecipes } from "../../../src/harness/checks/recipes/recipes.ts";
import { CLOCK, clockRatesOf } from "../../../src/harness/faults/kinds/clock.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { CLOCK_RATE_ENTRY } from "../../../src/harness/model/clock.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { CustomRecord, LockRecord } from "../../../src/harness/model/history.ts";
import { RECIPES_ENTRY } from "../../../src/harness/model/recipes.ts";
import { leaseRecord } from "./simulated-leases.ts";

const S = 1e9;
const at = (second: number) => ({ startNs: second * S, endNs: second * S });
const rateAt = (second: number, rate: number, member = "n1"): CustomRecord => ({
  type: "custom",
  name: CLOCK_RATE_ENTRY,
  ...at(second),
  data: { member, rate },
});
const leads = (member: string, term: number): RunEvent => ({ atNs: 0, kind: "leader", member, term });

/** The number of findings if a lease of 8 s, granted at 0, is gone at `second`. */
function findingsIfGoneAt(second: number, clocks: MemberClocks): number {
  const records = [leaseRecord("grant", 0, 0, 8), leaseRecord("keepalive", second, second, 0)];
  return checkLease(records, { planned: 1, clocks }).findingsTotal;
}

test("a lease may expire once the fastest clock has counted its TTL, and no sooner", () => {
  for (const [custom, second] of [
    [[rateAt(0, 4)], 2],
    [[rateAt(1, 4), rateAt(2, 1)], 5],
    [[rateAt(0, 2), rateAt(1, 3, "n2"), rateAt(2, 1, "n2")], 3.5],
    [[rateAt(0, 0.1)], 8],
  ] as const) {
    const clocks = new MemberClocks({ custom });
    assert.deepEqual([findingsIfGoneAt(second - 0.01, clocks), findingsIfGoneAt(second, clocks)], [1, 0], `${second}`);
  }
});

test("the clock of a member that certainly never led excuses no expiry", () => {
  const findings = (...events: readonly RunEvent[]): number =>
    findingsIfGoneAt(3, new MemberClocks({ custom: [rateAt(0, 4, "n2")], events }));
  assert.equal(findings(leads("n1", 2), leads("n3", 3)), 1);
  assert.equal(findings(leads("n1", 2), leads("n2", 3)), 0);
  assert.equal(findings(leads("n1", 2), leads("n3", 4)), 0, "the leader of term 3 is unknown");
});

test("a keepalive that a deposed leader may have served guarantees nothing, but only while rates differ", () => {
  const identity = (member: string, term: number) =>
    ({ type: "identity", member, clusterId: "c", memberId: member, term, ...at(0) }) as const;
  const untilNs = (term: number, ...custom: readonly CustomRecord[]): number =>
    new MemberClocks({ custom, identities: [identity("n1", 2), identity("n2", term)] }).untilNs(
      leaseRecord("keepalive", 10, 10, 8),
    );
  assert.equal(untilNs(3, rateAt(0, 0.1)), 0);
  assert.equal(untilNs(2, rateAt(0, 0.1)), 18 * S);
  assert.equal(untilNs(3, rateAt(0, 0.1), rateAt(1, 1)), 18 * S);
});

test("a lock may pass on once the fastest clock has expired its holder's lease", () => {
  const lock = (lease: string, second: number): LockRecord => {
    const outcome = { kind: "ok", revision: 7 } as const;
    return { type: "lock", name: "l", lease, action: "lock", member: "n1", ...at(second), outcome };
  };
  const leases = [leaseRecord("grant", 0, 0, 8, "a"), leaseRecord("grant", 1, 1, 8, "b")];
  const clocks = new MemberClocks({ custom: [rateAt(0, 4)] });
  const findings = (second: number) => checkLocks([lock("a", 0), lock("b", second)], leases, [], clocks).findingsTotal;
  assert.deepEqual([findings(1.9), findings(2.1)], [1, 0]);
});

test("two sessions may overlap by as much as the store's clock has drifted", () => {
  const hold = (client: number, from: number, to: number): CustomRecord => ({
    type: "custom",
    name: RECIPES_ENTRY,
    startNs: from * S,
    endNs: to * S,
    data: { kind: "hold", client, name: "locks/0", fence: client, isLost: true },
  });
  const clocks = new MemberClocks({ custom: [rateAt(1, 3), rateAt(2, 1)] });
  const findings = (second: number) => checkRecipes([hold(1, 0, 8), hold(2, second, 9)], clocks).findingsTotal;
  assert.deepEqual([findings(5.9), findings(6.1)], [1, 0]);
});

test("an expiry is overdue despite a wall jump, and later by the rate of a slow clock", () => {
  const kindOf = (settings: { rate?: number; jump?: number }, aliveAt: number): string | undefined => {
    const members = ["n1"];
    const events: readonly RunEvent[] = [
      { atNs: 0, kind: "fault-injected", fault: "skew", members, description: "" },
      { atNs: 90 * S, kind: "fault-healed", fault: "skew" },
      { atNs: 99 * S, kind: "converged", converged: true, revisions: {}, unserved: {} },
    ];
    const run = {
      header: { type: "history", version: 1, run: "r", members, initialRevision: 5, watchers: 0, watchEventsLost: 0 },
      operations: new Operations(),
      leases: [leaseRecord("grant", 0, 0, 2), leaseRecord("time-to-live", aliveAt, aliveAt, 0)],
      custom: [rateAt(0, settings.rate ?? 1)],
      events,
    } as const;
    const faults = [{ name: "skew", phase: "p", atMs: 0, durationMs: 90_000, fault: { kind: "clock", ...settings } }];
    const limits = {
      thresholds: [],
      electionTimeoutMs: 1000,
      deadlineMs: 2000,
      clockRates: clockRatesOf(faults, [CLOCK]),
    };
    return checkLiveness(run, { ...limits, intervals: [], faults, hasQuota: false, hostStalls: [] })[0]?.kind;
  };
  assert.deepEqual([kindOf({ jump: 1000 }, 8.9), kindOf({ jump: 1000 }, 9.1)], ["pass", "liveness"]);
  assert.deepEqual([kindOf({ rate: 0.5 }, 17.9), kindOf({ rate: 0.5 }, 18.1)], ["pass", "liveness"]);
  assert.equal(kindOf({ rate: 50 }, 80), "pass", "the server's own timeouts may keep it from making progress");
});
