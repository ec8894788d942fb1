/** Holds what real runs of a hunt's random plans say about their faults against their histories. */
import assert from "node:assert/strict";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { planText } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { randomPlan } from "../../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import { readSamples } from "../../../../src/harness/stored/run-files.ts";
import { SEED } from "../../../support/effort.ts";
import { Workspace } from "../../../support/faultline.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { searchSpaceFor } from "../../reproduce/hunt/generate/search-spaces.ts";
import { assertStoredRunIsTrue } from "./stored-run.ts";

const PLANS = 8;
const FIRST_SEED = 100 * (SEED ?? Date.now() % 1e6);

for (let seed = FIRST_SEED; seed < FIRST_SEED + PLANS; seed++)
  nightlyTest(`each claim about a real run of the random plan ${seed} holds`, async (t) => {
    const plan: Plan = randomPlan(seed, `drawn-${seed}`, searchSpaceFor("ts"), { kind: "swarm" });
    const place = new Workspace(planText(plan, BUILT_IN));
    t.after(() => place.remove());
    const { stdout, stderr } = await place.run().ended;
    const [folder] = place.runs();
    assert.ok(folder !== undefined, stderr + stdout);
    if (readSamples(folder).unsent > 0) return t.skip("the history lacks the requests that were dropped");
    const clauses = await assertStoredRunIsTrue(folder);
    assert.ok(clauses.length > 0, `nothing was said about the faults\n${stderr}${stdout}`);
  });
