/**
 * The search for the smallest plan that still fails. Failures are probabilistic: one failure accepts a candidate, the
 * number of runs that rejects one follows the failure rate, and only the result's rate is measured.
 */

import { isDeepStrictEqual } from "node:util";
import { formatDuration, plural } from "../../model/format.ts";
import type { Plan, PlannedFault } from "../../model/plan.ts";
import { loadDurationMs } from "../../model/plan.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Series } from "../../run/series/series.ts";
import type { Rate } from "../../stats/binomial.ts";
import { cutAfter, repeated, stretched } from "./schedule.ts";
import { type PlanBasics, withOnlyCheck } from "./simplifications.ts";
import { cutText, type Sighting, STAGES, type Stage, type Step, single, without } from "./steps.ts";
import type { StockResult } from "./stock.ts";

export interface ShrinkOptions extends PlanBasics {
  readonly plan: Plan;
  /** The only check that candidates need. Null unless it is a violation: they then list none, and run the defaults. */
  readonly check: string | null;
  /** What the original run has shown; null without one. */
  readonly seen: Sighting | null;
  /** Runs a plan once with a new seed. Resolves with null unless the run has the failure. */
  readonly run: (plan: Plan, label: string) => Promise<Sighting | null>;
  /** The number of lines of a plan's file. Null if the plan is invalid or impossible. */
  readonly linesOf: (plan: Plan) => number | null;
  /** Restores in each candidate what the search must not take away. Default: nothing. */
  readonly adjust?: (plan: Plan) => Plan;
  /** Default: `STAGES`. The last one is undone first if the result does not fail often. */
  readonly stages?: readonly Stage[];
  /** The checks that a plan gets by default. */
  readonly checksOf: (plan: Plan) => readonly string[];
  readonly runsMax: number;
  /** How many of those runs the search leaves to its caller. Default: none. */
  readonly runsReserved?: number;
  /** No run starts after this time, nor after the series' own budget. Default: unlimited. */
  readonly budgetMs?: number | undefined;
}

/** What the runs of a shrunk plan have measured, with one result for each run. */
export interface ShrunkThreshold {
  readonly results: readonly ThresholdResult[];
  /** The results without the plan's faults. Absent if it has none, or if the metric exists only with them. */
  readonly withoutFaults?: readonly ThresholdResult[];
}

export interface ShrunkPlan {
  readonly plan: Plan;
  readonly runs: number;
  /** The new runs of the original plan. It has none if it failed again when it was cut short. */
  readonly before: Rate;
  /** The failure rate of the shrunk plan. Null if it was not measured. */
  readonly after: Rate | null;
  /** The failure rate of the shrunk plan without each of its remaining faults. */
  readonly without: readonly { readonly fault: string; readonly rate: Rate }[];
  /** For an instrumented target, what the result showed on the unmodified build. */
  readonly stock?: StockResult;
  /** For a missed threshold, the values of its metric. */
  readonly threshold?: ShrunkThreshold;
  /** Why the runs without the failure do not show that their plans are free of it. Absent if they do. */
  readonly doubt?: string;
  /** Why the search stopped early. Null if it ran to completion. */
  readonly stoppedBy: string | null;
}

/** The runs in which the failure must show again: of the plan cut short, as it is, and with its faults repeated. */
const FIRST_RUNS = { cut: 3, whole: 20, repeated: 5 } as const;
const REPETITIONS = [2, 4, 8];
/** The probability of rejecting a candidate that fails as often as the accepted ones, in the last chance for a step. */
const MISS_PROBABILITY = 0.1;
const TRIES_MAX = 12;
/** A measurement ends at this many failures, which gives rates of any size the same relative error. */
const MEASURED_FAILURES = 5;
/** A result with fewer failures is not kept. */
const CONFIRMED_FAILURES = 2;
/** A plan fails often if it gets `MEASURED_FAILURES` before this many passes, which is a rate of 70 %. */
const OFTEN_PASSES = 3;
/** A result that does not is tried with phases that are up to this many times as long. */
const STRETCH_MAX = 4;
/** The share of the runs and of the time after which no further step is tried, so that the result can be confirmed. */
const REDUCING_SHARE = 0.85;

/** What is known about one plan. */
interface Candidate {
  readonly plan: Plan;
  readonly lines: number | null;
  rate: Rate;
  running: number;
  /** From its latest run with the failure. */
  seen: Sighting | null;
  /** It was accepted by luck, and must not be again. */
  isUndone?: true;
}

/** A step without a result yet. Its misses outlive the acceptance of other steps, which only make the plan smaller. */
interface OpenStep {
  readonly step: Step;
  misses: number;
  running: number;
}

/**
 * Shrinks a failing plan as far as it still fails in the same way, with as many runs at a time as `series` allows.
 * Returns null if no run has the failure. Rejects as `options.run` does.
 */
export async function shrinkPlan(series: Series, options: ShrinkOptions): Promise<ShrunkPlan | null> {
  return await new Shrinker(series, options).shrink();
}

class Shrinker {
  readonly #series: Series;
  readonly #options: ShrinkOptions;
  readonly #stages: readonly Stage[];
  readonly #startMs: number;
  readonly #budgetMs: number;
  /** By their JSON. Different steps can lead to the same plan. */
  readonly #candidates = new Map<string, Candidate>();
  /** Oldest first, each with the runs that it took to fail. */
  readonly #accepted: { readonly candidate: Candidate; readonly rate: Rate }[] = [];
  #runs = 0;
  #endedRuns = 0;
  #stage = "reproducing";
  /** The failure rate of a result that does not fail often. */
  #measuredRate: Rate | null = null;
  #stoppedBy: string | null = null;

  constructor(series: Series, options: ShrinkOptions) {
    [this.#series, this.#options] = [series, options];
    this.#stages = options.stages ?? STAGES;
    this.#startMs = series.elapsedMs;
    this.#budgetMs = Math.min(options.budgetMs ?? Infinity, series.leftMs);
  }

  async shrink(): Promise<ShrunkPlan | null> {
    const original = withOnlyCheck(this.#options.plan, this.#options.check);
    if (!(await this.#reproduce(original))) return null;
    const before = this.#candidateOf(original).rate;
    await this.#reduce(this.#stages.slice(0, -1));
    const fullSize = this.#current;
    await this.#reduce(this.#stages.slice(-1));
    let result = await this.#confirm(fullSize);
    if (!isOften(result.rate) && result.rate.failed > 0) {
      // The failure is rarer than it seemed, so steps were rejected too early.
      this.#measuredRate = result.rate;
      await this.#reduce(this.#stages.filter(({ isStructural }) => isStructural));
      result = await this.#confirm(null);
    }
    // The other steps may have made a fault unnecessary.
    while (await this.#dropsFault()) result = await this.#confirm(null);
    const { plan } = this.#current;
    const rates = plan.faults.map((one) => ({ fault: one.name, rate: this.#candidateOf(without(plan, [one])).rate }));
    return {
      plan: result.plan,
      runs: this.#runs,
      before,
      after: result.rate.runs === 0 ? null : result.rate,
      without: rates.filter(({ rate }) => rate.runs > 0),
      stoppedBy: this.#stoppedBy,
    };
  }

  get #current(): Candidate {
    return this.#accepted.at(-1)?.candidate ?? this.#candidateOf(this.#options.plan);
  }

  #candidateOf(proposed: Plan): Candidate {
    const plan = this.#options.adjust?.(proposed) ?? proposed;
    const key = JSON.stringify(plan);
    const known = this.#candidates.get(key);
    if (known !== undefined) return known;
    const candidate = {
      plan,
      lines: this.#options.linesOf(plan),
      rate: { failed: 0, runs: 0 },
      running: 0,
      seen: null,
    };
    this.#candidates.set(key, candidate);
    return candidate;
  }

  /** Finds the first plan with the failure, and returns whether there is one. */
  async #reproduce(original: Plan): Promise<boolean> {
    const moment = this.#options.seen?.moment;
    const cut = moment ? cutAfter(moment, original) : original;
    const attempts = [
      ...(!moment || isDeepStrictEqual(cut, original)
        ? []
        : [[cutText(moment, original), cut, FIRST_RUNS.cut] as const]),
      ["the whole plan", original, FIRST_RUNS.whole] as const,
      ...REPETITIONS.map(
        (times) => [`repeated ${times} times`, repeated(original, times), FIRST_RUNS.repeated] as const,
      ),
    ];
    for (const [what, plan, runsMax] of attempts) {
      const candidate = this.#candidateOf(plan);
      if (candidate.lines === null) continue;
      await this.#measure(candidate, ({ failed, runs }) => failed > 0 || runs >= runsMax, REDUCING_SHARE);
      if (this.#decide(what, candidate, candidate.rate.failed > 0)) return true;
    }
    return false;
  }

  async #reduce(stages: readonly Stage[]): Promise<void> {
    for (const stage of stages) {
      this.#stage = `step ${this.#stages.indexOf(stage) + 1} of ${this.#stages.length}, ${stage.name}`;
      await this.#take(stage.steps(this.#current.plan, this.#current.seen, this.#options), REDUCING_SHARE);
    }
  }

  /** Tries the plan without each of its faults, and returns whether one of them could go. */
  async #dropsFault(): Promise<boolean> {
    const before = this.#current;
    const { plan } = before;
    const stepOf = (fault: PlannedFault): Step =>
      single(`without ${fault.name}`, (current) => (current === plan ? without(plan, [fault]) : current));
    await this.#take(plan.faults.map(stepOf), 1);
    return this.#current !== before;
  }

  /** Tries the steps and those that follow from them, until `share` of the runs or of the time is spent. */
  async #take(steps: readonly Step[], share: number): Promise<void> {
    const open = steps.map(opened);
    await this.#series.sideBySide(() => {
      this.#close(open);
      const candidateOf = ({ step }: OpenStep): Candidate => this.#candidateOf(step.candidate(this.#current.plan));
      const isIdle = (one: OpenStep): boolean => one.running + candidateOf(one).running === 0;
      const needsRun = (one: OpenStep): boolean => {
        const { lines, rate, running } = candidateOf(one);
        const started = Math.max(one.misses + one.running, rate.runs + running);
        return lines !== null && rate.failed === 0 && started < this.#triesFor(one.step);
      };
      // Spare lanes assume that the runs under way will pass, and start what would come next.
      const ahead = (from: readonly OpenStep[]): OpenStep[] => from.flatMap(({ step }) => step.next(false).map(opened));
      const next = open.find(isIdle) ?? [...open, ...ahead(open), ...ahead(ahead(open))].find(needsRun);
      if (next === undefined || this.#isSpent(share)) return null;
      next.running++;
      return this.#run(candidateOf(next)).then((hasFailed) => {
        next.running--;
        if (!hasFailed) next.misses++;
      });
    });
  }

  /** Replaces each step that has a result with those that follow it. */
  #close(open: OpenStep[]): void {
    for (let i = 0; i < open.length; i++) {
      const { step, misses } = open[i] as OpenStep;
      // A step that failed on an earlier plan has a new candidate here, which must fail too.
      const candidate = this.#candidateOf(step.candidate(this.#current.plan));
      const isAccepted = candidate === this.#current || (candidate.rate.failed > 0 && !candidate.isUndone);
      const isRejected =
        candidate.lines === null || candidate.isUndone || Math.max(misses, candidate.rate.runs) >= this.#triesFor(step);
      if (!isAccepted && !isRejected) continue;
      if (candidate !== this.#current) this.#decide(step.what, candidate, isAccepted);
      open.splice(i, 1, ...step.next(isAccepted).map(opened));
      i = -1;
    }
  }

  #decide(what: string, candidate: Candidate, isAccepted: boolean): boolean {
    if (isAccepted) this.#accepted.push({ candidate, rate: candidate.rate });
    if (isAccepted || candidate.rate.runs > 0) this.#log(`${what}: ${isAccepted ? "accepted" : "rejected"}`);
    return isAccepted;
  }

  /**
   * The number of runs without the failure that reject a step. Until a rate has been measured, it follows that of the
   * accepted candidates, which is too high, because the others are not counted.
   */
  #triesFor({ isLastChance }: Pick<Step, "isLastChance">): number {
    const rates = this.#measuredRate === null ? this.#accepted.map(({ rate }) => rate) : [this.#measuredRate];
    const sum = (field: keyof Rate): number => rates.reduce((all, rate) => all + rate[field], 0);
    // Laplace's rule of succession.
    const needed = Math.round(runsToFail((sum("failed") + 1) / (sum("runs") + 2)));
    const tries = Math.min(TRIES_MAX, Math.max(2, needed));
    return isLastChance ? tries : Math.ceil(tries / 2);
  }

  /**
   * Measures the result. If it does not fail often, prefers a plan that does: `fullSize`, or else that stretched in
   * time. If it hardly fails at all, steps were accepted by luck: undoes the last one, then two more, and so on.
   */
  async #confirm(fullSize: Candidate | null): Promise<Candidate> {
    this.#stage = "confirming";
    for (let back = 1; ; back *= 2) {
      const tries = this.#triesFor({ isLastChance: true });
      const result = await this.#measureResult(this.#current.plan, (failed) => (failed === 0 ? 2 : 3) * tries);
      const { failed, runs } = result.rate;
      if (isOften(result.rate) || this.#isSpent(1)) return result;
      if (fullSize !== null && back === 1) {
        const times = Math.min(STRETCH_MAX, Math.ceil(runsToFail((failed + 1) / (runs + 2))));
        for (const plan of [fullSize.plan, stretched(fullSize.plan, times)]) {
          const larger = await this.#measureResult(plan, () => OFTEN_PASSES);
          // The budget may end the measurement of a plan that has failed every time.
          const isAlways = larger.rate.failed === larger.rate.runs && larger.rate.failed > Math.max(1, failed);
          if ((isOften(larger.rate) || isAlways) && this.#decide("a larger plan", this.#candidateOf(plan), true))
            return larger;
        }
      }
      if (failed >= CONFIRMED_FAILURES || this.#accepted.length === 1 || this.#isSpent(1)) return result;
      const undone = this.#accepted.splice(Math.max(1, this.#accepted.length - back));
      for (const { candidate } of undone) candidate.isUndone = true;
      this.#log(`undid ${plural(undone.length, "step")}`);
    }
  }

  /** Restores the default checks, so that the result also shows other violations. They do not affect the cluster. */
  async #measureResult(plan: Plan, passesMax: (failed: number) => number): Promise<Candidate> {
    const { checksOf, check } = this.#options;
    const result = this.#candidateOf({
      ...plan,
      checks: check === null || checksOf(plan).includes(check) ? checksOf(plan) : plan.checks,
    });
    const isKnown = ({ failed, runs }: Rate): boolean =>
      failed >= MEASURED_FAILURES || runs - failed >= passesMax(failed);
    const before = result.rate;
    if (result.lines !== null) await this.#measure(result, isKnown, 1);
    if (result.rate !== before) this.#log(rateText(result.rate));
    return result;
  }

  /** Runs a plan until its rate `isKnown`. Starts no run that those under way could make unnecessary. */
  async #measure(candidate: Candidate, isKnown: (rate: Rate) => boolean, share: number): Promise<void> {
    await this.#series.sideBySide(() => {
      const { rate, running } = candidate;
      const runs = rate.runs + running;
      const ifAllFail = rate.failed > 0 && isKnown({ failed: rate.failed + running, runs });
      return isKnown({ ...rate, runs }) || ifAllFail || this.#isSpent(share) ? null : this.#run(candidate);
    });
  }

  /** Resolves with whether the run has the failure. */
  async #run(candidate: Candidate): Promise<boolean> {
    this.#runs++;
    candidate.running++;
    const { plan } = candidate;
    const checks = plan.checks.length > 0 ? plan.checks : this.#options.checksOf(plan);
    const seen = await this.#options.run({ ...plan, checks }, this.#progressText());
    this.#endedRuns++;
    candidate.running--;
    if (seen === null && this.#series.isStopped) return false;
    const { failed, runs } = candidate.rate;
    candidate.rate = { failed: failed + (seen === null ? 0 : 1), runs: runs + 1 };
    if (seen !== null) candidate.seen = { ...seen, pinned: { ...seen.pinned, checks: plan.checks } };
    return seen !== null;
  }

  /** Call only when there is a run to start: if it may not, the result is marked as incomplete. */
  #isSpent(share: number): boolean {
    const { runsMax, runsReserved = 0 } = this.#options;
    const reason = this.#series.isStopped
      ? this.#series.isInterrupted
        ? "the search was stopped early"
        : "the disk is full"
      : this.#runs >= share * (runsMax - runsReserved)
        ? `the limit of ${plural(runsMax, "run")} was reached`
        : this.#series.elapsedMs - this.#startMs >= share * this.#budgetMs
          ? "the time ran out"
          : null;
    this.#stoppedBy ??= reason;
    return reason !== null;
  }

  #log(text: string): void {
    this.#series.context.progress.log(`${this.#progressText()}: ${text}`);
  }

  /** Such as "step 2 of 13, faults (14 lines, 6.00 s of load; run 9, at most 12 min left)". */
  #progressText(): string {
    const { plan, lines } = this.#current;
    const loadMs = loadDurationMs(plan);
    const spentMs = this.#series.elapsedMs - this.#startMs;
    const runMs = this.#endedRuns === 0 ? loadMs : spentMs / this.#endedRuns;
    const leftMs = Math.min(this.#budgetMs - spentMs, (this.#options.runsMax - this.#runs) * runMs);
    const size = `${plural(lines ?? 0, "line")}, ${formatDuration(loadMs * 1e6)} of load`;
    return `${this.#stage} (${size}; run ${this.#runs}, at most ${Math.max(1, Math.ceil(leftMs / 60_000))} min left)`;
  }
}

function opened(step: Step): OpenStep {
  return { step, misses: 0, running: 0 };
}

function isOften({ failed, runs }: Rate): boolean {
  return failed >= MEASURED_FAILURES && runs - failed < OFTEN_PASSES;
}

/** The number of runs that miss a failure of this rate with `MISS_PROBABILITY`. */
function runsToFail(rate: number): number {
  return Math.log(MISS_PROBABILITY) / Math.log(1 - rate);
}

/** For example "failed in 3 of 4 runs". */
export function rateText({ failed, runs }: Rate): string {
  return `failed in ${failed} of ${plural(runs, "run")}`;
}
