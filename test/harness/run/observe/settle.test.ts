/** Tests what a run waits for after its load, and what it records when it is interrupted. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import type { Cluster } from "../../../../src/harness/cluster/cluster.ts";
import type { LoadDriver } from "../../../../src/harness/load/driver.ts";
import type { CheckName } from "../../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { Journal } from "../../../../src/harness/run/journal.ts";
import { settle } from "../../../../src/harness/run/observe/settle.ts";

interface Settled {
  readonly events: readonly string[];
  readonly readsAll: boolean;
}

/** A value for `polls` that never interrupts. */
const UNINTERRUPTED = Number.POSITIVE_INFINITY;

/**
 * Runs the wait after the load on a fake two-member cluster with a lagging watcher. With 0 `polls` the wait is
 * interrupted while the members' revisions differ; with another finite number, while waiting for the watcher.
 */
async function settled(polls: number, ...checks: readonly CheckName[]): Promise<Settled> {
  const interruption = new AbortController();
  let readsAll = false;
  const journal = new Journal({ log: () => undefined, status: () => undefined, end: () => undefined });
  let left = polls;
  const cluster = {
    launched: null,
    members: [{ name: "n1" }, { name: "n2" }],
    servesLinearizable: async () => true,
    revisions: async () => {
      if (left-- === 0) interruption.abort();
      return { n1: 9, n2: left < 0 ? 8 : 9 };
    },
  } as unknown as Cluster;
  const driver = {
    watchersCaughtUp: async () => {
      if (polls < UNINTERRUPTED) interruption.abort();
      return false;
    },
    finalReads: async (_: number, through: readonly string[]) => (readsAll = through.length === 2),
  } as unknown as LoadDriver;
  const { signal } = interruption;
  await settle({ registry: BUILT_IN, cluster, checks, prng: new Prng(1), journal, signal }, driver, false);
  return { events: journal.events.map((event) => event.kind), readsAll };
}

test("an interrupted wait records no result for lagging members or watchers", async () => {
  assert.deepEqual((await settled(0, "watch")).events, []);
  // With one poll, the members converge before the interrupt.
  assert.deepEqual((await settled(1, "watch")).events, ["converged"]);
});

test("lagging watchers are recorded, and final reads are made, only if a check needs them", async () => {
  assert.deepEqual(await settled(UNINTERRUPTED, "watch"), {
    events: ["converged", "watchers-waited"],
    readsAll: false,
  });
  assert.deepEqual(await settled(UNINTERRUPTED, "linearizable"), { events: ["converged"], readsAll: true });
});

for (const how of ["crashed", "refused to start"])
  test(`a member that has ${how} and its watchers are not waited for, but the other members are`, async () => {
    const journal = new Journal({ log: () => undefined, status: () => undefined, end: () => undefined });
    const hasCrashed = how === "crashed";
    if (!hasCrashed) journal.record({ atNs: 0, kind: "member-refused", member: "n2" });
    let left = 3;
    const cluster = {
      launched: null,
      members: [{ name: "n1" }, { name: "n2", hasCrashed }, { name: "n3" }],
      servesLinearizable: async (name: string) => name !== "n2",
      revisions: async () => ({ n1: 9, n2: null, n3: left-- > 0 ? 8 : 9 }),
      appliedIndexes: async () => ({ n1: 12, n2: null, n3: left > 0 ? 11 : 12 }),
    } as unknown as Cluster;
    const calls: unknown[] = [];
    const driver = {
      watchersCaughtUp: async (_: number, down: readonly string[]) => {
        calls.push(down);
        return false;
      },
      finalReads: async (_: number, through: readonly string[]) => calls.push(through),
    } as unknown as LoadDriver;
    const { signal } = new AbortController();
    await settle(
      { registry: BUILT_IN, cluster, checks: ["linearizable"], prng: new Prng(1), journal, signal },
      driver,
      false,
    );
    assert.deepEqual(calls, [["n2"], ["n1", "n3"]]);
    const converged = journal.events.at(-1);
    assert.ok(converged?.kind === "converged");
    assert.deepEqual([converged.converged, converged.unserved], [!hasCrashed, {}]);
    assert.deepEqual(converged.revisions, { n1: 9, n2: -1, n3: 9 });
  });
