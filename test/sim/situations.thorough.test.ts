/** The seeds of the gate reach every situation at which the simulator aims. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { applyEdit, NO_EDIT } from "../../src/sim/edit.ts";
import type { Scenario } from "../../src/sim/model.ts";
import { scenarioOf } from "../../src/sim/scenario.ts";
import { simulate } from "../../src/sim/simulation.ts";
import { SITUATIONS, type Situation, situationOf } from "../../src/sim/situations.ts";
import { strikeOf } from "../../src/sim/world/aim.ts";

const GATE_SEEDS: number = parse(readFileSync("workloads/pull-request.yaml", "utf8")).simulation.seeds;

function aimedAt({ faults }: Scenario): ReadonlySet<Situation> {
  return new Set(
    faults.flatMap(({ fault }) => {
      if (fault.kind !== "aim") return [];
      return fault.strikes.flatMap((each) => strikeOf(each) ?? []).map((strike) => situationOf(fault.at, strike));
    }),
  );
}

test("every situation is reached", async (t) => {
  const missing = new Set(SITUATIONS);
  const untried = new Set(
    Array.from({ length: GATE_SEEDS }, (_, i) => scenarioOf(i + 1)).map((scenario) => ({
      scenario,
      aims: aimedAt(scenario),
    })),
  );
  while (missing.size > 0) {
    // To need few seeds, take the one that aims at the most of what is missing.
    const promise = ({ aims }: { aims: ReadonlySet<Situation> }): number => aims.intersection(missing).size;
    const best = [...untried].reduce((one, other) => (promise(other) > promise(one) ? other : one));
    assert.ok(promise(best) > 0, `no seed up to ${GATE_SEEDS} reaches ${[...missing].join(", ")}`);
    untried.delete(best);
    const { seed, failure, coverage } = await simulate(best.scenario);
    assert.equal(failure, null, `faultline sim --seed ${seed} --trace: ${failure?.text}`);
    for (const situation of missing) if (situation in coverage) missing.delete(situation);
  }
  t.diagnostic(`${GATE_SEEDS - untried.size} seeds`);
});

test("without its faults, a seed counts no situation", async () => {
  const { coverage } = await simulate(applyEdit(scenarioOf(1), { ...NO_EDIT, faults: [], healMs: 3_000 }));
  assert.deepEqual(
    SITUATIONS.filter((situation) => situation in coverage),
    [],
  );
});
