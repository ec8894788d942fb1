/** Adds up the results of many seeds, for the terminal and for `--json`. */

import type { DoubtCause } from "../../harness/model/doubts.ts";
import { formatCount } from "../../harness/model/format.ts";
import type { SeedResult } from "../../sim/model.ts";
import { formatTable } from "../shared/table.ts";

export interface SimTotals {
  readonly wallSeconds: number;
  readonly seedsPerMinute: number;
  readonly simulatedSeconds: number;
  readonly events: number;
  readonly operations: { readonly ok: number; readonly failed: number; readonly unknown: number };
  /** The lowest number of operations in any seed that did not fail. */
  readonly operationsMin: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly coverage: Readonly<Record<string, number>>;
  readonly undecided: readonly string[];
  /** The cause of each entry of `undecided`. */
  readonly causes: readonly DoubtCause[];
}

/** The results of several seeds. */
export interface SimBatch {
  readonly count: number;
  readonly failures: readonly SeedResult[];
  readonly totals: Omit<SimTotals, "wallSeconds" | "seedsPerMinute">;
}

export class SimSummary {
  readonly failures: SeedResult[] = [];
  readonly undecided: string[] = [];
  readonly causes: DoubtCause[] = [];
  seeds = 0;
  readonly #startMs = performance.now();
  readonly #operations = { ok: 0, failed: 0, unknown: 0 };
  readonly #faults = new Map<string, number>();
  readonly #coverage = new Map<string, number>();
  #operationsMin = Number.POSITIVE_INFINITY;
  #simulatedMs = 0;
  #events = 0;

  add(result: SeedResult): void {
    const { seed, operations, failure, undecided, causes, simulatedMs, events, faults, coverage } = result;
    const totals = {
      simulatedSeconds: simulatedMs / 1000,
      events,
      operations,
      operationsMin: operations.ok + operations.failed + operations.unknown,
      faults,
      coverage,
      undecided: undecided.map((text) => `seed ${seed}: ${text}`),
      causes,
    };
    this.addBatch({ count: 1, failures: failure === null ? [] : [result], totals });
  }

  addBatch({ count: seeds, failures, totals: part }: SimBatch): void {
    this.seeds += seeds;
    this.#simulatedMs += part.simulatedSeconds * 1000;
    this.#events += part.events;
    for (const end of ["ok", "failed", "unknown"] as const) this.#operations[end] += part.operations[end];
    this.failures.push(...failures);
    if (seeds > failures.length) this.#operationsMin = Math.min(this.#operationsMin, part.operationsMin);
    this.undecided.push(...part.undecided);
    this.causes.push(...part.causes);
    addAll(this.#faults, part.faults);
    addAll(this.#coverage, part.coverage);
  }

  totals(): SimTotals {
    const wallSeconds = (performance.now() - this.#startMs) / 1000;
    return {
      wallSeconds,
      seedsPerMinute: (this.seeds / wallSeconds) * 60,
      simulatedSeconds: this.#simulatedMs / 1000,
      events: this.#events,
      operations: this.#operations,
      operationsMin: Number.isFinite(this.#operationsMin) ? this.#operationsMin : 0,
      faults: sorted(this.#faults),
      coverage: sorted(this.#coverage),
      undecided: this.undecided,
      causes: this.causes,
    };
  }
}

/** Terminal wording for parts of the counter names. The names themselves are keys in `--json`, and must not change. */
const LABELS: readonly (readonly [part: string, label: string])[] = [
  ["cut: ", "partition: "],
  ["blackout", "cluster-wide power loss"],
  ["picky-loss", "selective message loss"],
  ["storm", "heavy packet loss"],
  ["wall-jump", "wall clock jump"],
  ["answers: ", "errors: "],
  ["checkpoints that a new leader heeds", "checkpoints used by a new leader"],
  ["checkpoints taken back", "checkpoints reset by a keepalive"],
  ["compactions of the cluster's own", "automatic compactions"],
  ["logs cut", "log compactions"],
  ["beside a snapshot on its way", "during a snapshot transfer"],
  ["messages picked out", "messages dropped by kind"],
  ["messages cut off", "messages lost in partitions"],
  ["torn ends", "torn WAL tails"],
];

function labelOf(name: string): string {
  return LABELS.reduce((text, [part, label]) => text.replace(part, label), name);
}

/** How often each fault was injected, and each situation arose. */
export function countersText({ faults, coverage }: SimTotals): string {
  const table = (counts: Readonly<Record<string, number>>): string[][] =>
    Object.entries(counts).map(([name, count]) => [`  ${labelOf(name)}`, formatCount(count)]);
  return formatTable([["faults"], ...table(faults), ["coverage"], ...table(coverage)]);
}

/** How much was simulated in this number of seeds. */
export function workTexts(totals: SimTotals, seeds: number): readonly string[] {
  const { ok, failed, unknown } = totals.operations;
  const mean = Math.round((ok + failed + unknown) / Math.max(1, seeds));
  return [
    `${(totals.simulatedSeconds / 3600).toFixed(1)} simulated hours in ${totals.wallSeconds.toFixed(1)} s, ${totals.seedsPerMinute.toFixed(0)} seeds per minute, ${formatCount(totals.events)} events`,
    `${formatCount(ok + failed + unknown)} operations (${formatCount(ok)} ok, ${formatCount(failed)} failed, ${formatCount(unknown)} unknown); per seed: mean ${mean}, min ${totals.operationsMin}`,
  ];
}

function addAll(totals: Map<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + count);
}

function sorted(counts: ReadonlyMap<string, number>): Readonly<Record<string, number>> {
  return Object.fromEntries([...counts].sort(([a], [b]) => (a < b ? -1 : 1)));
}
