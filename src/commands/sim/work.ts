/** Runs one seed. Shared by the main thread and the workers of `faultline sim`. */
import { type Mutant, mutantOf } from "../../mutants/catalogue.ts";
import { applyEdit, type Edit } from "../../sim/edit.ts";
import type { SeedResult } from "../../sim/model.ts";
import { scenarioOf } from "../../sim/scenario.ts";
import { simulate } from "../../sim/simulation.ts";
import type { TraceSink } from "../../sim/world/world.ts";

export interface SimWork {
  readonly mutant: string | null;
}

/** Generates the seed's scenario, applies `edit` to it and simulates it. */
export function runSeed(seed: number, edit: Edit, mutant: Mutant | null, trace: TraceSink): Promise<SeedResult> {
  return simulate(applyEdit(scenarioOf(seed), edit), mutant ?? {}, trace);
}

export function mutantNamed(name: string | null): Mutant | null {
  return name === null ? null : mutantOf(name);
}
