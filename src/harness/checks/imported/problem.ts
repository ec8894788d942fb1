/** One linearizability search over imported operations, and the finding that explains its counterexample. */

import type { ImportedOperation } from "../../history/imported.ts";
import type { Finding, VerdictKind } from "../../model/verdict.ts";
import { type Budget, runPartitions } from "../budget.ts";
import { LinearizationSearch, type Model, type UncertainClass } from "../wgl/search.ts";

/** A part of a history that is linearizable independently of the rest. */
export interface Problem<State, Input> {
  readonly model: Model<State, Input>;
  readonly operations: readonly ImportedOperation<Input>[];
  /** Names what the operations access: "key 3". */
  readonly subject: string;
  describe(input: Input): string;
  /** Describes the part of a state that matters to `blocked`, the operation that cannot be linearized. */
  describeState(state: State, blocked: Input): string;
  /** Whether `input` writes something that `blocked` accesses. */
  affects(input: Input, blocked: Input): boolean;
}

/** How the search of one key ended. */
export interface KeyResult {
  readonly subject: string;
  readonly verdict: VerdictKind;
  readonly finding: Finding | null;
  /** The return time of the operation that cannot be linearized; 0 without a violation. */
  readonly blockedAt: number;
}

export interface KeysResult {
  readonly results: readonly KeyResult[];
  /** A sentence on the initial state, if the results rest on it. */
  readonly assumption: string | null;
  /** False if that state is a guess, so that the history cannot pass. */
  readonly isConclusive: boolean;
}

/** Maximum size of one search's table of visited configurations, in 32-bit words. */
const TABLE_MAX_WORDS = 1 << 26;
/** Steps between two polls of the time and memory limits. Few, because one step may copy a whole store. */
const POLL_STEPS = 256;
const CONCURRENT_SHOWN = 4;

/** Groups operations of unknown outcome that differ only in their start time. */
export function uncertainClasses<Input>(
  operations: readonly { readonly id: number; readonly start: number; readonly input: Input }[],
): UncertainClass<Input>[] {
  const classes = new Map<string, { starts: number[]; ids: number[]; effects: Input[] }>();
  for (const { id, start, input } of [...operations].sort((a, b) => a.start - b.start)) {
    const key = JSON.stringify(input);
    const found = classes.get(key) ?? { starts: [], ids: [], effects: [input] };
    classes.set(key, found);
    found.starts.push(start);
    found.ids.push(id);
  }
  return [...classes.values()];
}

/** Searches independent problems within one budget. The results are in the order of `problems`. */
export function searchAll<State, Input>(problems: readonly Problem<State, Input>[], budget: Budget): KeyResult[] {
  const searches = problems.map((problem) => new ProblemSearch(problem, budget.expired));
  return runPartitions(searches, budget).map((verdict, i) => {
    const { finding, blockedAt } = searches[i] as ProblemSearch<State, Input>;
    return { subject: (problems[i] as Problem<State, Input>).subject, verdict, finding, blockedAt };
  });
}

/** Adapts a problem to `runPartitions`. The search is created in its first slice, and released once it has ended. */
export class ProblemSearch<State, Input> {
  steps = 0;
  /** The violation, once `run` has returned `invalid`. */
  finding: Finding | null = null;
  blockedAt = 0;
  readonly #problem: Problem<State, Input>;
  readonly #expired: () => boolean;
  #search: LinearizationSearch<State, Input> | null = null;
  #verdict: VerdictKind | null = null;

  constructor(problem: Problem<State, Input>, expired: () => boolean) {
    this.#problem = problem;
    this.#expired = expired;
  }

  run(steps: number): VerdictKind {
    const limit = this.steps + steps;
    while (this.#verdict === null && this.steps < limit && !this.#expired()) {
      this.#search ??= searchOf(this.#problem);
      const verdict = this.#search.run(POLL_STEPS);
      // A search that stops without a verdict before its slice ends has filled its table.
      const hasEnded = verdict !== "unknown" || this.#search.steps < this.steps + POLL_STEPS;
      this.steps = this.#search.steps;
      if (verdict === "invalid") [this.finding, this.blockedAt] = explain(this.#problem, this.#search);
      if (hasEnded) [this.#verdict, this.#search] = [verdict, null];
    }
    return this.#verdict ?? "unknown";
  }
}

function searchOf<State, Input>({ model, operations }: Problem<State, Input>): LinearizationSearch<State, Input> {
  const all = operations.map(({ action, start, end }, id) => ({ id, input: action, start, end }));
  const known = all.filter((operation): operation is typeof operation & { end: number } => operation.end !== null);
  const uncertain = uncertainClasses(all.filter(({ end }) => end === null));
  // Each configuration stores a count per uncertain class, and about 16 words besides.
  return new LinearizationSearch(model, { known, uncertain }, TABLE_MAX_WORDS / (uncertain.length + 16));
}

/** The finding, and the return time of its operation. */
function explain<State, Input>(
  problem: Problem<State, Input>,
  search: LinearizationSearch<State, Input>,
): [Finding, number] {
  type Operation = ImportedOperation<Input>;
  const { operation, states } = search.counterexample();
  const blocked = problem.operations[operation] as Operation;
  const isRelevant = ({ action }: Operation): boolean => problem.affects(action, blocked.action);
  const previous = problem.operations
    .filter((other) => other.end !== null && other.end < blocked.start && isRelevant(other))
    .sort((a, b) => (b.end as number) - (a.end as number))
    .slice(0, 1);
  const overlapping = problem.operations.filter(
    (other, id) =>
      id !== operation &&
      other.end !== null &&
      other.end >= blocked.start &&
      other.start <= (blocked.end as number) &&
      isRelevant(other),
  );
  const shown = overlapping.slice(0, CONCURRENT_SHOWN);
  const cite = ({ action, source, completionLine = source.line }: Operation): string =>
    `${problem.describe(action)} (${source.file}:${source.line}${completionLine === source.line ? "" : `-${completionLine}`})`;
  const possible = new Set(states.map((state) => problem.describeState(state, blocked.action)));
  const more = overlapping.length > shown.length ? `, and ${overlapping.length - shown.length} more` : "";
  const sentences = [
    `${problem.subject}: ${cite(blocked)} cannot be linearized`,
    `Possible states before it include: ${[...possible].join("; ")}`,
    ...previous.map((write) => `Last write acknowledged before it: ${cite(write)}`),
    ...(shown.length === 0 ? [] : [`Concurrent writes: ${shown.map(cite).join(", ")}${more}`]),
  ];
  const sources = [blocked, ...previous, ...shown].map(({ source }) => source);
  const text = `${sentences.join(". ")}.`;
  return [{ text, operations: sources.map(({ line }) => line), atNs: null, sources }, blocked.end as number];
}
