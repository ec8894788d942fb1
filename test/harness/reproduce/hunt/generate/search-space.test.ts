/** Which triggers of known bugs, and which optional faults, a hunt draws. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../../src/base/prng.ts";
import { CUT_CLIENTS } from "../../../../../src/harness/faults/kinds/cut-clients.ts";
import { PARTITION } from "../../../../../src/harness/faults/kinds/partition.ts";
import { randomSettings } from "../../../../../src/harness/faults/random-settings.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { randomPlan } from "../../../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import { buildOf } from "../../../cluster/programs.ts";
import { searchSpaceFor } from "./search-spaces.ts";

test("a hunt on a checkout leaves out the bugs of its version, which it could not waive, and says so", () => {
  const { release: _, ...checkout } = buildOf("etcd@3.7.5");
  const builds = { initial: checkout, others: new Map() };
  const { avoided, notes } = searchSpaceFor("etcd@3.7.5", { builds, includeKnownBugs: false });
  assert.ok(avoided.includes("compaction-loses-rewrite"));
  assert.ok(!avoided.includes("compacted-read-in-txn"), "a bug that was fixed could come back");
  assert.match(notes.join("\n"), /--include-known-bugs/);
  assert.deepEqual(searchSpaceFor("etcd@3.7.5", { builds, includeKnownBugs: true }).avoided, ["no-checksums"]);
  assert.deepEqual(searchSpaceFor("etcd@3.7.5", { includeKnownBugs: false }).avoided, ["no-checksums"]);
});

test("hunts draw blackholes only on request, and a nemesis never does", () => {
  const modesIn = (options: { readonly drawsBlackholes?: boolean }): readonly unknown[] => {
    const space = searchSpaceFor("ts", options);
    const faults = BUILT_IN.faults.filter(({ dropsPackets }) => dropsPackets !== undefined);
    const plans = [1, 2, 3, 4, 5, 6].map((seed) => randomPlan(seed, "drawn", { ...space, faults }, { kind: "swarm" }));
    return plans.flatMap((plan) => plan.faults.map(({ fault }) => ("as" in fault ? fault["as"] : undefined)));
  };
  assert.ok(modesIn({ drawsBlackholes: true }).includes("blackhole"));
  assert.ok(!modesIn({}).includes("blackhole"));

  const prng = new Prng(1);
  for (const kind of [PARTITION, CUT_CLIENTS]) {
    const drawn = Array.from({ length: 40 }, () => JSON.stringify(randomSettings(prng, kind))).join();
    assert.match(drawn, /truncate/);
    assert.doesNotMatch(drawn, /blackhole/);
  }
});
