/**
 * The search for the smallest plan that still fails. Failures are probabilistic, so each candidate is run several
 * times.
 */

import { deltaDebug } from "../../../base/delta-debug.ts";
import { plural } from "../../model/format.ts";
import type { Phase, Plan, PlannedFault } from "../../model/plan.ts";
import { DECIDING_RUNS_MAX, type Rate } from "../../stats/binomial.ts";
import type { Failure } from "../trials/failure.ts";
import { countFailures, type RunTrial, stillFails, type Trial } from "../trials/trial.ts";
import { repeated, withFaults } from "./schedule.ts";
import { type Amount, amountsOf, simplificationsOf, simplified, withOnlyCheck } from "./simplifications.ts";

export interface ShrinkOptions {
  readonly plan: Plan;
  /** The failure that the smaller plan must still show. */
  readonly failure: Failure;
  readonly run: RunTrial;
  /** Whether a candidate passes plan validation. */
  readonly isValid: (plan: Plan) => boolean;
  /** The names of the workloads, which the search tries to remove. */
  readonly workloads: readonly string[];
  /** The checks that a plan gets by default. */
  readonly checksOf: (plan: Plan) => readonly string[];
  readonly runsMax: number;
  /** Polled before each run. Once it is true, the search returns its best plan so far. */
  readonly stopped: () => boolean;
  /** Receives a progress line for each step. */
  readonly log: (text: string) => void;
}

export interface ShrunkPlan {
  readonly plan: Plan;
  readonly runs: number;
  /** The failure rates of the original and of the shrunk plan. `after` is null if it was not measured. */
  readonly before: Rate;
  readonly after: Rate | null;
  /** The failure rate of the shrunk plan without each of its remaining faults. */
  readonly without: readonly { readonly fault: string; readonly rate: Rate }[];
  /** Why the search stopped early. Null if it ran to completion. */
  readonly stoppedBy: string | null;
}

/** A plan fails often if it fails in at least 14 of 20 new runs. */
const OFTEN = { runs: 20, failed: 14 };
/**
 * The number of failures in a row after which the original plan, whose runs are the longest, counts as failing often.
 * At a failure rate of 50 % that happens once in 128 tries.
 */
const FAILURES_IN_A_ROW = 7;
/** If a plan fails rarely, its faults are repeated this many times within one run. */
const REPETITIONS = [2, 4, 8];
/**
 * The number of bisection steps for each numeric setting. A shorter duration speeds up all later runs, so times get
 * more steps.
 */
const BISECTIONS = { time: 3, other: 1 };

/**
 * The maximum number of runs to decide on one setting. A candidate then needs 5 failures of 7, which matches the 70 %
 * that the result must reach.
 */
const SETTING_RUNS_MAX = 7;

/** Thrown to end the search when `runsMax` is reached or `stopped` is true. */
class SearchStopped extends Error {}

/**
 * Shrinks a failing plan as far as it still fails in the same way: fewer faults (delta debugging), fewer phases and
 * members, and smaller settings. Each candidate is run until failures or passes lead by three (Wald's sequential test).
 * Returns null if the plan does not fail at all. Rejects as `options.run` does.
 */
export async function shrinkPlan(options: ShrinkOptions): Promise<ShrunkPlan | null> {
  return await new Shrinker(options).shrink();
}

class Shrinker {
  readonly #options: ShrinkOptions;
  #runs = 0;
  /** The measured failure rate of the current plan. Null if it was not measured since the last accepted step. */
  #after: Rate | null = null;
  /** The accepted candidates, oldest first. Each failed often enough when it was tried. */
  readonly #steps: Plan[] = [];
  /** The failure rates of rejected candidates, by their JSON. Different steps can lead to the same candidate. */
  readonly #rejected = new Map<string, Rate>();

  constructor(options: ShrinkOptions) {
    this.#options = options;
  }

  get #plan(): Plan {
    return this.#steps.at(-1) as Plan;
  }

  async shrink(): Promise<ShrunkPlan | null> {
    const { failure, log, runsMax } = this.#options;
    // When shrinking a crash, keep one check, so that a run without the crash can still pass.
    const plan = withOnlyCheck(this.#options.plan, failure.kind === "crash" ? "converged" : failure.check);
    let before: Rate = { failed: 0, runs: 0 };
    let without: ShrunkPlan["without"] | null = null;
    let stoppedBy: string | null = null;
    try {
      before = await this.#measure(plan, isFirstRateKnown);
      if (before.runs === 0) return null;
      const often = isOften(before) ? plan : await this.#withRepeatedFaults(plan);
      if (often === null && before.failed === 0) return null;
      if (often === null)
        return {
          plan: this.#options.plan,
          runs: this.#runs,
          before,
          after: null,
          without: [],
          stoppedBy: "it fails too rarely",
        };
      this.#steps.push(often);
      await this.#reduce();
      while (without === null) {
        await this.#confirm();
        without = await this.#withoutEach();
      }
    } catch (error) {
      if (!(error instanceof SearchStopped)) throw error;
      stoppedBy = this.#options.stopped() ? "the search was stopped early" : `the limit of ${runsMax} runs was reached`;
      log(`stopped: ${stoppedBy}`);
    }
    return {
      plan: this.#steps.at(-1) ?? plan,
      runs: this.#runs,
      before,
      after: this.#after,
      without: without ?? [],
      stoppedBy,
    };
  }

  async #run(plan: Plan): Promise<Trial> {
    if (this.#runs >= this.#options.runsMax || this.#options.stopped()) throw new SearchStopped();
    this.#runs++;
    return await this.#options.run(plan);
  }

  /** Runs the plan until it is clear whether it fails often. */
  #measure(plan: Plan, isKnown: (rate: Rate) => boolean = isOftenKnown): Promise<Rate> {
    return countFailures(() => this.#run(plan), this.#options.failure, isKnown);
  }

  async #withRepeatedFaults(plan: Plan): Promise<Plan | null> {
    const { log, isValid } = this.#options;
    for (const times of REPETITIONS) {
      const candidate = repeated(plan, times);
      if (!isValid(candidate)) return null;
      const rate = await this.#measure(candidate);
      log(`with its faults repeated ${times} times: ${rateText(rate)}`);
      if (isOften(rate)) return candidate;
    }
    return null;
  }

  async #reduce(): Promise<void> {
    const { workloads } = this.#options;
    const all = this.#plan;
    await deltaDebug(all.faults, (faults) =>
      this.#try(`${faults.length} of ${all.faults.length} faults`, withFaults(all, faults), DECIDING_RUNS_MAX),
    );
    await this.#dropPhases();
    for (const members of [1, 3])
      if (members < this.#plan.members) await this.#try(`members: ${members}`, { ...this.#plan, members });
    await this.#shorten();
    const whole = this.#plan;
    const simplifications = simplificationsOf(whole, workloads);
    await deltaDebug(simplifications, (spared) => {
      const taken = simplifications.filter((each) => !spared.includes(each));
      return this.#try(`${taken.length} of ${simplifications.length} simplifications`, simplified(whole, taken));
    });
    await this.#reduceAll(undefined);
  }

  /**
   * Reduces start times and durations first, because that speeds up every later run. Phases are shortened again once
   * their faults are shorter.
   */
  async #shorten(): Promise<void> {
    await this.#reduceAll("start");
    await this.#reduceAll("phase");
    const before = this.#plan;
    await this.#reduceAll("fault");
    if (this.#plan !== before) await this.#reduceAll("phase");
  }

  async #reduceAll(wanted: Amount["time"]): Promise<void> {
    for (const { name, time } of amountsOf(this.#plan, this.#options.workloads))
      if (time === wanted) await this.#reduceAmount(name);
  }

  async #dropPhases(): Promise<void> {
    const all = this.#plan;
    const isNeeded = ({ name }: Phase): boolean => all.faults.some(({ phase }: PlannedFault) => phase === name);
    await deltaDebug(
      all.phases.filter((phase) => !isNeeded(phase)),
      (kept) => {
        const phases = all.phases.filter((phase) => isNeeded(phase) || kept.includes(phase));
        // A plan needs at least one phase.
        if (phases.length === 0) return Promise.resolve(false);
        return this.#try(`${phases.length} of ${all.phases.length} phases`, { ...all, phases });
      },
    );
  }

  /**
   * Reduces one numeric setting by bisection. For a time it first tries the minimum, which an earlier step has already
   * tried for other settings.
   */
  async #reduceAmount(name: string): Promise<void> {
    const amount = amountsOf(this.#plan, this.#options.workloads).find((each) => each.name === name);
    if (amount === undefined) return;
    let [tooSmall, enough] = [amount.min, amount.read(this.#plan)];
    if (enough <= tooSmall) return;
    if (amount.time !== undefined && (await this.#try(`${name}: ${tooSmall}`, amount.write(this.#plan, tooSmall))))
      return;
    const guessesMax = amount.time !== undefined ? BISECTIONS.time : BISECTIONS.other;
    for (let guesses = 0; guesses < guessesMax && enough > 1.5 * Math.max(1, tooSmall); guesses++) {
      const guess = between(tooSmall, enough, amount);
      if (await this.#try(`${name}: ${guess}`, amount.write(this.#plan, guess))) enough = guess;
      else tooSmall = guess;
    }
  }

  /** Accepts the candidate as the current plan if it still fails often enough. */
  async #try(what: string, candidate: Plan, deciding: number = SETTING_RUNS_MAX): Promise<boolean> {
    const { isValid, failure, log, runsMax } = this.#options;
    const text = JSON.stringify(candidate);
    if (text === JSON.stringify(this.#plan)) return true;
    if (this.#rejected.has(text) || !isValid(candidate)) return false;
    const { fails, rate } = await stillFails(() => this.#run(candidate), failure, deciding);
    if (fails) {
      this.#steps.push(candidate);
      this.#after = null;
    } else this.#rejected.set(text, rate);
    log(`${this.#runs} of at most ${runsMax} runs: ${what}: ${rateText(rate)}, ${fails ? "accepted" : "rejected"}`);
    return fails;
  }

  /** Measures the result again. If it fails too rarely, undoes the last step, then two more, then four, and so on. */
  async #confirm(): Promise<void> {
    for (let back = 1; ; back *= 2) {
      const steps = this.#steps.length;
      // Restore the default checks, so that the result also shows other violations. They cost time and do not affect
      // the cluster, so they come last, and do not count as a step to undo.
      await this.#try("all checks", { ...this.#plan, checks: this.#options.checksOf(this.#plan) });
      const rate = await this.#measure(this.#plan);
      this.#options.log(`confirming the result: ${rateText(rate)}`);
      if (isOften(rate) || steps === 1) {
        this.#after = rate;
        return;
      }
      for (const step of this.#steps.splice(Math.max(1, steps - back))) this.#rejected.set(JSON.stringify(step), rate);
    }
  }

  /**
   * Measures the failure rate without each remaining fault. Returns null if one of them has become unnecessary through
   * the other steps, and was removed.
   */
  async #withoutEach(): Promise<ShrunkPlan["without"] | null> {
    const { faults } = this.#plan;
    const rates: { fault: string; rate: Rate }[] = [];
    for (const fault of faults) {
      const left = withFaults(
        this.#plan,
        faults.filter((other) => other !== fault),
      );
      if (await this.#try(`without ${fault.name}`, left, DECIDING_RUNS_MAX)) return null;
      rates.push({ fault: fault.name, rate: this.#rejected.get(JSON.stringify(left)) ?? { failed: 0, runs: 0 } });
    }
    return rates;
  }
}

/**
 * The next value to try: the geometric mean, since the right magnitude is unknown. A start time is halved instead,
 * because its geometric mean with 0 is a few milliseconds, which would retry the plan that was just rejected.
 */
function between(tooSmall: number, enough: number, { time }: Amount): number {
  return Math.round(time === "start" ? (tooSmall + enough) / 2 : Math.sqrt(Math.max(1, tooSmall) * enough));
}

function isOftenKnown({ failed, runs }: Rate): boolean {
  return failed >= OFTEN.failed || runs - failed > OFTEN.runs - OFTEN.failed;
}

/**
 * The stopping rule for the original plan. Without any failure it gets all 20 runs, because seven runs miss a failure
 * rate of 10 % about half of the time.
 */
function isFirstRateKnown(rate: Rate): boolean {
  if (rate.failed === 0) return rate.runs >= OFTEN.runs;
  return (rate.failed === rate.runs && rate.runs >= FAILURES_IN_A_ROW) || isOftenKnown(rate);
}

function isOften({ failed, runs }: Rate): boolean {
  return runs > 0 && failed / runs >= OFTEN.failed / OFTEN.runs;
}

/** For example "failed in 3 of 4 runs". */
export function rateText({ failed, runs }: Rate): string {
  if (runs === 0) return "had no conclusive run";
  return `failed in ${failed} of ${plural(runs, "run")}`;
}
