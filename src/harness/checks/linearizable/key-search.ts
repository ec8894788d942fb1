import type { VerdictKind } from "../../model/verdict.ts";
import type { Findings } from "../findings.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import type { Rows } from "../index/rows.ts";
import { explain } from "./explain.ts";
import { type FreeRevisions, type KeyState, keyProblem } from "./key-model.ts";
import { type KeyRecords, recordsOf } from "./key-records.ts";
import { LinearizationSearch } from "./wgl.ts";

/** What a search without detours takes for each operation, and something more. */
const STEPS_EACH = 8;

interface Made {
  readonly ofKey: KeyRecords;
  readonly search: Pick<LinearizationSearch<KeyState, never>, "run" | "steps" | "contradiction">;
}

/**
 * The search for an order of one key's operations, for `runPartitions`. It takes a hundred times the memory of the rows: so it is made when
 * its turn comes, mostly ends in that turn, and is forgotten when it has found an order.
 */
export class KeySearch {
  readonly #rows: Rows;
  readonly #make: () => Made;
  #made: Made | null = null;
  #steps = 0;

  constructor(rows: Rows, facts: StoreFacts, free: FreeRevisions) {
    this.#rows = rows;
    this.#make = () => {
      const ofKey = recordsOf(rows, facts);
      const { model, history } = keyProblem(ofKey, facts.initialRevision, free);
      return { ofKey, search: new LinearizationSearch(model, history) };
    };
  }

  get steps(): number {
    return this.#steps;
  }

  run(steps: number): VerdictKind {
    const isFirst = this.#made === null;
    this.#made ??= this.#make();
    const { search } = this.#made;
    const verdict = search.run(isFirst ? Math.max(steps, STEPS_EACH * this.#rows.length) : steps);
    this.#steps = search.steps;
    if (verdict === "valid") this.#made = null;
    return verdict;
  }

  /** After `run` said invalid. */
  explain(findings: Findings): void {
    if (this.#made !== null) explain(this.#made.ofKey, this.#made.search.contradiction(), findings);
  }
}
