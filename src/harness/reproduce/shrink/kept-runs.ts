/** Chooses the run folders that a search keeps, and deletes the others. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { failureText } from "../../model/failure.ts";
import type { Plan } from "../../model/plan.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { type Followed, hasFollowed } from "../trials/followed.ts";
import type { TrialRecord } from "../trials/trial.ts";

/**
 * Keeps the latest run with the wanted failure and the first with each other one, and deletes the rest. The search can
 * return to any plan that has failed, so a spare run of each stays until it ends, without the members' data.
 */
export class KeptRuns {
  readonly #wanted: Followed;
  /** By the failure's text, which has its class. */
  readonly #folders = new Map<string, string>();
  /** The latest run with the wanted failure, by `planKey`. */
  readonly #byPlan = new Map<string, string>();

  constructor(wanted: Followed) {
    this.#wanted = wanted;
  }

  get folders(): ReadonlySet<string> {
    return new Set(this.#folders.values());
  }

  /** The folder of the latest run with the wanted failure. */
  get latest(): string | undefined {
    return this.#folders.get("");
  }

  /** Returns the texts of the other failures that no earlier run had. */
  add(run: TrialRecord): readonly string[] {
    const { folder, failures } = run;
    const before = [...this.folders, ...this.#byPlan.values()];
    const others = failures.filter((one) => !hasFollowed({ failures: [one] }, this.#wanted)).map(failureText);
    const fresh = [...new Set(others)].filter((name) => !this.#folders.has(name));
    for (const name of fresh) this.#folders.set(name, folder);
    if (hasFollowed(run, this.#wanted)) {
      this.#folders.set("", folder);
      this.#byPlan.set(planKey(run.plan), folder);
    }
    this.#prune([...before, folder]);
    return fresh;
  }

  /** The folder of the latest run of this plan with the wanted failure. */
  failedRunOf(plan: Plan): string {
    const folder = this.#byPlan.get(planKey(plan));
    if (folder === undefined) throw new Error("the search has accepted a plan that never failed");
    return folder;
  }

  /** Makes room on a full disk. */
  removeData(): void {
    for (const folder of this.folders) rmSync(join(folder, RUN_FILES.data), { recursive: true, force: true });
  }

  removeSpares(): void {
    const spares = [...this.#byPlan.values()];
    this.#byPlan.clear();
    this.#prune(spares);
  }

  #prune(folders: readonly string[]): void {
    const spares = new Set(this.#byPlan.values());
    for (const folder of folders.filter((one) => one !== "" && !this.folders.has(one)))
      rmSync(spares.has(folder) ? join(folder, RUN_FILES.data) : folder, { recursive: true, force: true });
  }
}

/** The search gives its result the default checks, even if no run is left to try them. */
export function planKey(plan: Plan): string {
  return JSON.stringify({ ...plan, seed: 0, checks: [] });
}
