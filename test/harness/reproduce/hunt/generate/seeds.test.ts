/** A seed keeps its plan. One more random choice in a generator, or in a kind's `ranges`, shifts all later ones. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { planText } from "../../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { goalOf } from "../../../../../src/harness/reproduce/hunt/generate/goal.ts";
import { randomPlan } from "../../../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import type { SearchSpace } from "../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { slowTest } from "../../../../support/effort.ts";
import { searchSpaceFor } from "./search-spaces.ts";

const SEEDS = Array.from({ length: 40 }, (_, seed) => seed);

/**
 * By target and goal: a digest of the plans that 0.5.0 generates for `SEEDS`. The plans with many leases no longer set
 * `ETCD_VERIFY` on 3.7.5.
 */
const RELEASED = {
  ts: { swarm: "9e6d950f", pair: "af5bc40e", crash: "e09bab38", availability: "a1a602c1" },
  "etcd@3.4.23": { swarm: "7dd5ed35", pair: "ce5ba414", crash: "2cdcc1af", availability: "613e8930" },
  "etcd@3.7.5+instrumented": { swarm: "b17b2cf2", pair: "0cd0cdbe", crash: "4265f873", availability: "75a73bc1" },
};

function textOf(seed: number, space: SearchSpace): string {
  return planText(randomPlan(seed, `drawn-${seed}`, space), BUILT_IN);
}

/** 0.5.0 lacks the setting `attachKeys`, whose choice must shift no other. */
function textWithoutLeaseKeys(seed: number, space: SearchSpace): string {
  const plan = randomPlan(seed, `drawn-${seed}`, space);
  const { attachKeys: _, ...leases } = plan.leases ?? {};
  return planText(plan.leases ? { ...plan, leases } : plan, BUILT_IN);
}

for (const [target, released] of Object.entries(RELEASED))
  slowTest(`seeds give the plans of 0.5.0 on ${target}`, () => {
    const space = searchSpaceFor(target, { includeKnownBugs: false });
    const digests: Record<string, string> = {};
    for (const [goal, seeds] of Map.groupBy(SEEDS, (seed) => goalOf(seed, space).kind)) {
      const hash = createHash("sha256");
      for (const seed of seeds) hash.update(textWithoutLeaseKeys(seed, space));
      digests[goal] = hash.digest("hex").slice(0, 8);
    }
    assert.deepEqual(digests, released);
  });

slowTest("the design page shows the plan of its seed", () => {
  const page = readFileSync("docs/internals/hunt.md", "utf8");
  const shown = parse(/```yaml\n(.*?)```/s.exec(page)?.[1] ?? "");
  const { flags: _, ...plan } = parse(textOf(shown.seed, searchSpaceFor(shown.target, { includeKnownBugs: false })));
  assert.deepEqual(shown, plan);
});
