/** The linearizability search for one key, created lazily to save memory. */
import type { VerdictKind } from "../../model/verdict.ts";
import type { Findings } from "../findings.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import type { Rows } from "../index/rows.ts";
import { explain } from "./explain.ts";
import { type FreeRevisions, type KeyState, keyProblem } from "./key-model.ts";
import { type KeyRecords, recordsOf } from "./key-records.ts";
import { LinearizationSearch } from "./wgl.ts";

/** A generous estimate of the steps per operation in a search that never backtracks. */
const STEPS_PER_OPERATION = 8;

interface Prepared {
  readonly ofKey: KeyRecords;
  readonly search: Pick<LinearizationSearch<KeyState, never>, "run" | "steps" | "counterexample">;
}

/**
 * Adapts one key's search to `runPartitions`. A search takes 100 times the memory of its rows, so it is created in its
 * first time slice, usually finishes in it, and is released once it finds a linearization.
 */
export class KeySearch {
  readonly #rows: Rows;
  readonly #prepare: () => Prepared;
  #prepared: Prepared | null = null;
  #steps = 0;

  constructor(rows: Rows, index: WriteIndex, free: FreeRevisions) {
    this.#rows = rows;
    this.#prepare = () => {
      const ofKey = recordsOf(rows, index);
      const { model, history } = keyProblem(ofKey, index.initialRevision, free);
      return { ofKey, search: new LinearizationSearch(model, history) };
    };
  }

  get steps(): number {
    return this.#steps;
  }

  run(steps: number): VerdictKind {
    const isFirst = this.#prepared === null;
    this.#prepared ??= this.#prepare();
    const { search } = this.#prepared;
    const verdict = search.run(isFirst ? Math.max(steps, STEPS_PER_OPERATION * this.#rows.length) : steps);
    this.#steps = search.steps;
    if (verdict === "valid") this.#prepared = null;
    return verdict;
  }

  /** Adds the finding for this key. Call only after `run` returned `invalid`. */
  explain(findings: Findings): void {
    if (this.#prepared !== null) explain(this.#prepared.ofKey, this.#prepared.search.counterexample(), findings);
  }
}
