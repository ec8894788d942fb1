/**
 * Shrinks a failing scenario (fewer faults, earlier healing, fewer clients and features) while it keeps failing with
 * the same kind of failure.
 */
import { deltaDebug } from "../base/delta-debug.ts";
import { applyEdit, EDIT_FLAGS, type Edit, NO_EDIT } from "./edit.ts";
import type { FailureKind, Scenario, SeedResult } from "./model.ts";

export interface Shrunk {
  readonly edit: Edit;
  readonly result: SeedResult;
  readonly runs: number;
}

const RUNS_MAX = 200;
/**
 * Delays to try between the failure and the end of all faults. The shortest one that still reproduces the failure is
 * kept.
 */
const MARGINS_MS: readonly number[] = [100, 1_000, 5_000];

/** `run` simulates a scenario, and `tried` is called after each attempt. Returns null if the scenario does not fail. */
export async function shrink(
  scenario: Scenario,
  run: (scenario: Scenario) => Promise<SeedResult>,
  tried: (runs: number, edit: Edit) => void,
): Promise<Shrunk | null> {
  const first = await run(scenario);
  if (first.failure === null) return null;
  return new Shrinker(scenario, run, tried, first, first.failure.kind).shrink();
}

class Shrinker {
  readonly #scenario: Scenario;
  readonly #run: (scenario: Scenario) => Promise<SeedResult>;
  readonly #tried: (runs: number, edit: Edit) => void;
  readonly #kind: FailureKind;
  #edit: Edit = NO_EDIT;
  #result: SeedResult;
  #runs = 1;

  constructor(
    scenario: Scenario,
    run: (scenario: Scenario) => Promise<SeedResult>,
    tried: (runs: number, edit: Edit) => void,
    first: SeedResult,
    kind: FailureKind,
  ) {
    this.#scenario = scenario;
    this.#run = run;
    this.#tried = tried;
    this.#result = first;
    this.#kind = kind;
  }

  async shrink(): Promise<Shrunk> {
    await this.#endEarlier();
    await this.#fewerFaults();
    for (const word of EDIT_FLAGS) await this.#try({ ...this.#edit, [word]: true });
    for (let clients = 1; clients < this.#scenario.load.clients; clients *= 2)
      if (await this.#try({ ...this.#edit, clients })) break;
    // The simplified scenario may fail with fewer faults and in less time, so shrink both again.
    await this.#fewerFaults();
    await this.#endEarlier();
    return { edit: this.#edit, result: this.#result, runs: this.#runs };
  }

  /** Keeps the edit if the scenario still fails in the same way. */
  async #try(edit: Edit): Promise<boolean> {
    if (this.#runs >= RUNS_MAX) return false;
    this.#runs++;
    const result = await this.#run(applyEdit(this.#scenario, edit));
    const fails = result.failure?.kind === this.#kind;
    if (fails) {
      this.#edit = edit;
      this.#result = result;
    }
    this.#tried(this.#runs, this.#edit);
    return fails;
  }

  async #endEarlier(): Promise<void> {
    const failedMs = (this.#result.failure?.atUs ?? 0) / 1000;
    const current = this.#edit.healMs ?? this.#scenario.healMs;
    for (const margin of MARGINS_MS) {
      const healMs = Math.ceil(failedMs + margin);
      if (healMs < current && (await this.#try({ ...this.#edit, healMs }))) return;
    }
    for (let healMs = Math.ceil(current / 2); healMs < current - 1_000; healMs = Math.ceil((healMs + current) / 2))
      if (await this.#try({ ...this.#edit, healMs })) return;
  }

  async #fewerFaults(): Promise<void> {
    const kept = this.#edit.faults ?? this.#scenario.faults.map(({ number }) => number);
    await deltaDebug(kept, (faults) => this.#try({ ...this.#edit, faults }));
  }
}
