import { deltaDebug } from "../../../base/delta-debug.ts";
import type { Phase, Plan, PlannedFault } from "../../model/plan.ts";
import { DECIDING_RUNS_MAX, type Rate } from "../../stats/binomial.ts";
import { checkOf, type Failure, isCrashFailure } from "../trials/failure.ts";
import { countFailures, type RunTrial, stillFails, type Trial } from "../trials/trial.ts";
import { repeated, withFaults } from "./schedule.ts";
import { type Amount, amountsOf, bare, simplificationsOf, simplified } from "./simpler.ts";

export interface ShrinkOptions {
  readonly plan: Plan;
  /** What has to break. */
  readonly failure: Failure;
  readonly run: RunTrial;
  /** Whether a plan's reader would take it. */
  readonly isPlan: (plan: Plan) => boolean;
  /** The names of the kinds of load beside the operations. */
  readonly loads: readonly string[];
  /** The checks of a plan that names none. */
  readonly checksOf: (plan: Plan) => readonly string[];
  readonly runsMax: number;
  /** Asked before each run: whoever waits wants what there is. */
  readonly stopped: () => boolean;
  /** A step begun, or what became of it. */
  readonly say: (text: string) => void;
}

export interface Shrunk {
  readonly plan: Plan;
  readonly runs: number;
  /** Fresh runs of the plan as it was handed in, and of the one that is left; null: they were not made. */
  readonly before: Rate;
  readonly after: Rate | null;
  /** How often it fails without each fault that is left. */
  readonly without: readonly { readonly fault: string; readonly rate: Rate }[];
  /** Why it went no further; null: nothing was left to leave out. */
  readonly stoppedBy: string | null;
}

/** Fresh runs that say how often a plan fails, and how many of them have to. */
const FRESH = { runs: 20, failed: 14 };
/** So many in a row say the same of the plan as it was, whose runs are the longest of all: at 5 of 10 that comes once in 128 times. */
const FAILED_AT_ONCE = 7;
/** A failure that needs luck gets as many chances in one run. */
const CHANCES = [2, 4, 8];
/** Between what is too small and what is small enough: a shorter run is worth some runs, a smaller number hardly any. */
const GUESSES = { time: 3, other: 1 };

/** 5 of 7 is three ahead: a setting without which it fails less often than that is worth its words, since the result has to fail 7 times in 10. */
const SETTING_RUNS_MAX = 7;

/** Ends the search when there are no more runs to be had. */
class Enough extends Error {}

/**
 * Makes a plan that fails as small as it can be while it still fails in the same way: fewer faults (delta debugging), fewer phases and
 * members, less of everything else. Each candidate is run until failures or passes are three ahead (Wald's sequential test). Null: it
 * does not fail at all. Rejects as `run` does.
 */
export async function shrinkPlan(options: ShrinkOptions): Promise<Shrunk | null> {
  return await new Shrinker(options).shrink();
}

class Shrinker {
  readonly #options: ShrinkOptions;
  #runs = 0;
  /** Fresh runs of what is left; null: there were none, or something has gone since. */
  #after: Rate | null = null;
  /** The newest last: each failed often enough when it was tried. */
  readonly #steps: Plan[] = [];
  /** How often those failed that were not gone on with, by their texts: different things left out can come to the same plan. */
  readonly #refused = new Map<string, Rate>();

  constructor(options: ShrinkOptions) {
    this.#options = options;
  }

  get #plan(): Plan {
    return this.#steps.at(-1) as Plan;
  }

  async shrink(): Promise<Shrunk | null> {
    const { failure, say, runsMax } = this.#options;
    // A run in which nobody crashed has to decide something, too.
    const plan = bare(this.#options.plan, isCrashFailure(failure) ? "converged" : checkOf(failure));
    let before: Rate = { failed: 0, runs: 0 };
    let without: Shrunk["without"] | null = null;
    let stoppedBy: string | null = null;
    try {
      before = await this.#measure(plan, isFirstRateKnown);
      if (before.runs === 0) return null;
      const often = isOften(before) ? plan : await this.#moreChances(plan);
      if (often === null && before.failed === 0) return null;
      if (often === null)
        return {
          plan: this.#options.plan,
          runs: this.#runs,
          before,
          after: null,
          without: [],
          stoppedBy: "it fails too seldom",
        };
      this.#steps.push(often);
      await this.#smaller();
      while (without === null) {
        await this.#confirm();
        without = await this.#withoutEach();
      }
    } catch (error) {
      if (!(error instanceof Enough)) throw error;
      stoppedBy = this.#options.stopped() ? "it was ended early" : `${runsMax} runs were made`;
      say(`stopped: ${stoppedBy}`);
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
    if (this.#runs >= this.#options.runsMax || this.#options.stopped()) throw new Enough();
    this.#runs++;
    return await this.#options.run(plan);
  }

  /** As many fresh runs as tell whether it fails often. */
  #measure(plan: Plan, isKnown: (rate: Rate) => boolean = isOftenKnown): Promise<Rate> {
    return countFailures(() => this.#run(plan), this.#options.failure, isKnown);
  }

  async #moreChances(plan: Plan): Promise<Plan | null> {
    const { say, isPlan } = this.#options;
    for (const times of CHANCES) {
      const candidate = repeated(plan, times);
      if (!isPlan(candidate)) return null;
      const rate = await this.#measure(candidate);
      say(`its faults ${times} times in one run: ${rateText(rate)}`);
      if (isOften(rate)) return candidate;
    }
    return null;
  }

  async #smaller(): Promise<void> {
    const { loads } = this.#options;
    const all = this.#plan;
    await deltaDebug(all.faults, (faults) =>
      this.#try(`${faults.length} of ${all.faults.length} faults`, withFaults(all, faults), DECIDING_RUNS_MAX),
    );
    await this.#fewerPhases();
    for (const members of [1, 3])
      if (members < this.#plan.members) await this.#try(`${members} members`, { ...this.#plan, members });
    await this.#shorter();
    const whole = this.#plan;
    const ways = simplificationsOf(whole, loads);
    await deltaDebug(ways, (spared) => {
      const taken = ways.filter((way) => !spared.includes(way));
      return this.#try(`plainer in ${taken.length} of ${ways.length} ways`, simplified(whole, taken));
    });
    await this.#lessOfAll(undefined);
  }

  /** All the other runs are still to come: a phase ends early before anything else is tried, and again once its faults are shorter. */
  async #shorter(): Promise<void> {
    await this.#lessOfAll("start");
    await this.#lessOfAll("phase");
    const before = this.#plan;
    await this.#lessOfAll("fault");
    if (this.#plan !== before) await this.#lessOfAll("phase");
  }

  async #lessOfAll(wanted: Amount["time"]): Promise<void> {
    for (const { name, time } of amountsOf(this.#plan, this.#options.loads))
      if (time === wanted) await this.#lessOf(name);
  }

  async #fewerPhases(): Promise<void> {
    const all = this.#plan;
    const isNeeded = ({ name }: Phase): boolean => all.faults.some(({ phase }: PlannedFault) => phase === name);
    await deltaDebug(
      all.phases.filter((phase) => !isNeeded(phase)),
      (kept) => {
        const phases = all.phases.filter((phase) => isNeeded(phase) || kept.includes(phase));
        // A plan without any asks nothing of the store.
        if (phases.length === 0) return Promise.resolve(false);
        return this.#try(`${phases.length} of ${all.phases.length} phases`, { ...all, phases });
      },
    );
  }

  /** The least at once, unless that has been refused, or something between. */
  async #lessOf(name: string): Promise<void> {
    const amount = amountsOf(this.#plan, this.#options.loads).find((each) => each.name === name);
    if (amount === undefined) return;
    let [tooSmall, enough] = [amount.least, amount.read(this.#plan)];
    if (enough <= tooSmall) return;
    if (amount.time !== undefined && (await this.#try(`${name}: ${tooSmall}`, amount.write(this.#plan, tooSmall))))
      return;
    const most = amount.time !== undefined ? GUESSES.time : GUESSES.other;
    for (let guesses = 0; guesses < most && enough > 1.5 * Math.max(1, tooSmall); guesses++) {
      const guess = between(tooSmall, enough, amount);
      if (await this.#try(`${name}: ${guess}`, amount.write(this.#plan, guess))) enough = guess;
      else tooSmall = guess;
    }
  }

  /** Goes on with the candidate if it still fails often enough. */
  async #try(what: string, candidate: Plan, deciding: number = SETTING_RUNS_MAX): Promise<boolean> {
    const { isPlan, failure, say, runsMax } = this.#options;
    const text = JSON.stringify(candidate);
    if (text === JSON.stringify(this.#plan)) return true;
    if (this.#refused.has(text) || !isPlan(candidate)) return false;
    const { fails, rate } = await stillFails(() => this.#run(candidate), failure, deciding);
    if (fails) {
      this.#steps.push(candidate);
      this.#after = null;
    } else this.#refused.set(text, rate);
    say(`${this.#runs} of at most ${runsMax} runs: ${what}: ${rateText(rate)}, ${fails ? "kept" : "refused"}`);
    return fails;
  }

  /** The last step is taken back, then two more, four more, until what is left fails often in fresh runs, too. */
  async #confirm(): Promise<void> {
    for (let back = 1; ; back *= 2) {
      const steps = this.#steps.length;
      // A plan that names no check shows whatever else breaks. Checks take time and do nothing to the cluster: so they come last, and are
      // not the step to blame when it fails too seldom.
      await this.#try("every check", { ...this.#plan, checks: this.#options.checksOf(this.#plan) });
      const rate = await this.#measure(this.#plan);
      this.#options.say(`fresh runs of what is left: ${rateText(rate)}`);
      if (isOften(rate) || steps === 1) {
        this.#after = rate;
        return;
      }
      for (const step of this.#steps.splice(Math.max(1, steps - back))) this.#refused.set(JSON.stringify(step), rate);
    }
  }

  /**
   * How often what is left fails without each of its faults. Null: one of them was not needed after all, as what has become of the others
   * shows, and is gone.
   */
  async #withoutEach(): Promise<Shrunk["without"] | null> {
    const { faults } = this.#plan;
    const rates: { fault: string; rate: Rate }[] = [];
    for (const fault of faults) {
      const left = withFaults(
        this.#plan,
        faults.filter((other) => other !== fault),
      );
      if (await this.#try(`without ${fault.name}`, left, DECIDING_RUNS_MAX)) return null;
      rates.push({ fault: fault.name, rate: this.#refused.get(JSON.stringify(left)) ?? { failed: 0, runs: 0 } });
    }
    return rates;
  }
}

/**
 * Guesses go by ratios, since nobody knows how large is large. A start is halved instead: a ratio to 0 comes to a few milliseconds, which
 * is the plan that was just refused, and luck may then keep it.
 */
function between(tooSmall: number, enough: number, { time }: Amount): number {
  return Math.round(time === "start" ? (tooSmall + enough) / 2 : Math.sqrt(Math.max(1, tooSmall) * enough));
}

function isOftenKnown({ failed, runs }: Rate): boolean {
  return failed >= FRESH.failed || runs - failed > FRESH.runs - FRESH.failed;
}

/** Of the plan as it was handed in. It gets all its runs before it is said not to fail: seven runs miss a rate of 1 in 10 every other time. */
function isFirstRateKnown(rate: Rate): boolean {
  if (rate.failed === 0) return rate.runs >= FRESH.runs;
  return (rate.failed === rate.runs && rate.runs >= FAILED_AT_ONCE) || isOftenKnown(rate);
}

function isOften({ failed, runs }: Rate): boolean {
  return runs > 0 && failed / runs >= FRESH.failed / FRESH.runs;
}

/** "failed in 3 of 4 runs". */
export function rateText({ failed, runs }: Rate): string {
  if (runs === 0) return "no run decided anything";
  return `failed in ${failed} of ${runs} run${runs === 1 ? "" : "s"}`;
}
