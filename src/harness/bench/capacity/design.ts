/** Derives the steps of a search from a plan: which phase and thresholds apply, and how long a step takes. */

import { samplesPerRequest } from "../../metrics/expected-samples.ts";
import { knownMetrics } from "../../metrics/known.ts";
import { thresholdsForPart } from "../../metrics/open-loop.ts";
import { samplesNeeded } from "../../metrics/percentiles.ts";
import { typoWarnings } from "../../metrics/threshold-typos.ts";
import { parseThreshold, readThresholds } from "../../metrics/thresholds.ts";
import { maxValueBytes } from "../../model/data-set.ts";
import { percentileOf, splitMetricName } from "../../model/metric.ts";
import { type Phase, type Plan, type PlannedFault, RATE_MAX } from "../../model/plan.ts";
import type { Threshold } from "../../model/threshold.ts";
import { defaultChecks } from "../../plan/checks.ts";
import { PlanError } from "../../plan/error.ts";
import { validatePlan } from "../../plan/plan.ts";
import type { PlanKinds } from "../../plan/schema.ts";
import type { Load } from "./parameters.ts";
import type { RateRange } from "./search.ts";

const DEFAULT_THRESHOLD = "request.run.p99 < 50ms";
/** Errors have no latency, and timeouts hide behind a low percentile, so latency thresholds alone would miss both. */
const ERROR_THRESHOLD = "request.run.errors < 1%";
/** Lifts the liveness check's limit on errors, because a step may overload the store on purpose. */
export const OVERLOAD_THRESHOLD = "request.run.errors <= 100%";

const RATE_MIN = 10;
/** Keeps a step's history, which is held in memory, well below the recorder's limit. */
const REQUESTS_MAX = 10_000_000;
/** Arrivals and the mix are random, so a step is planned with more requests than its percentiles need. */
const SAMPLES_MARGIN = { factor: 1.2, extra: 30 } as const;
/** A rate that suits small values would, with large ones, pile up gigabytes of requests in the load generator. */
const START_BYTES_PER_SECOND_MAX = 20e6;
/** Random arrivals stay within this many standard deviations of their rate in all but one of 30,000 seconds. */
const POISSON_DEVIATIONS = 4;
const RAMP_PHASE = "capacity ramp-up";
const RAMP_MAX_MS = 3000;

interface StepLimits {
  /** The measured time of a step, and the most that it may be lengthened to for lack of samples. */
  readonly stepMs: number;
  readonly stepMaxMs: number;
  /** Default: only the load generator's own limit. */
  readonly maxRate?: number | undefined;
}

/** Whether a threshold demands a throughput. It cannot hold at low rates, so it applies to the search's result. */
export function isRequirement({ figure, comparison }: Pick<Threshold, "figure" | "comparison">): boolean {
  return comparison.startsWith(">") && figure.endsWith(".throughput");
}

/**
 * Chooses the phase to search: the one with this name, or else the first measured open-loop phase that the most
 * thresholds refer to. `given` are those from the command line, which take precedence. Throws `PlanError`.
 */
export function choosePhase(plan: Plan, name: string | undefined, given: readonly string[]): Phase {
  const open = plan.phases.filter(({ loop, measured }) => measured && loop.kind === "open");
  if (open.length === 0) throw new PlanError(`plan ${plan.name} has no measured open-loop phase; try the plan steady`);
  const candidates = open.filter((phase) => name === undefined || phase.name === name);
  if (candidates.length === 0)
    throw new PlanError(`--phase: expected a measured open-loop phase: ${open.map((one) => one.name).join(", ")}`);
  const count = (phase: Phase, thresholds: readonly string[]): number => {
    const part = isolated({ plan, phase });
    return readThresholds({ ...part, thresholds: thresholdsForPart(thresholds, plan, part) }).thresholds.length;
  };
  const own = plan.thresholds ?? [];
  return candidates.toSorted((a, b) => count(b, given) - count(a, given) || count(b, own) - count(a, own))[0] as Phase;
}

/** Keeps each second within `maxRate`: a closed loop gets that rate, and arrivals near it become even. */
function limitedTo(loop: Phase["loop"], maxRate: number | undefined): Phase["loop"] {
  if (maxRate === undefined) return loop;
  if (loop.kind === "closed") return { kind: "open", arrivals: "even", ratePerSecond: maxRate };
  const peak = Math.max(loop.ratePerSecond, loop.to ?? 0);
  if (peak + POISSON_DEVIATIONS * Math.sqrt(peak) <= maxRate) return loop;
  const to = loop.to === undefined ? {} : { to: Math.min(loop.to, maxRate) };
  return { ...loop, arrivals: "even", ratePerSecond: Math.min(loop.ratePerSecond, maxRate), ...to };
}

/** The unmeasured phases before the searched one, which prepare the store for it. */
export function warmUpsOf({ plan, phase }: Load): readonly Phase[] {
  const index = plan.phases.findIndex(({ name }) => name === phase.name);
  return plan.phases.slice(0, index).filter(({ measured }) => !measured);
}

/** The duration of the ramp that precedes a step's measurement. */
export function rampMs(stepMs: number): number {
  return Math.min(RAMP_MAX_MS, Math.round(stepMs / 4));
}

/**
 * The phase and its warm-ups. Only faults that last for a whole phase are kept, so a step's conditions are constant.
 */
function isolated(load: Load): Pick<Plan, "phases" | "faults"> {
  const phases = [...warmUpsOf(load), load.phase];
  const isCondition = (fault: PlannedFault): boolean =>
    fault.after === undefined &&
    phases.some(({ name, durationMs }) => name === fault.phase && durationMs === fault.durationMs);
  return { phases, faults: load.plan.faults.filter(isCondition) };
}

/** The plan of every step of one search. */
export class Design {
  /** The thresholds of a step, as written. */
  readonly thresholds: readonly string[];
  /** The plan's faults, thresholds and checks that do not apply to a step. */
  readonly leftOut: readonly string[];
  /** Names the thresholds that are probably mistyped. */
  readonly warnings: readonly string[];
  readonly range: RateRange;
  readonly #load: Load;
  readonly #kinds: PlanKinds;
  readonly #stepMs: number;
  readonly #requestsNeeded: number;
  readonly #maxRate: number | undefined;

  /** `given` are thresholds in addition to the plan's. Throws `PlanError` if a step could not evaluate one of them. */
  constructor(load: Load, given: readonly string[], kinds: PlanKinds, options: StepLimits) {
    const { stepMs, stepMaxMs, maxRate = RATE_MAX } = options;
    this.#maxRate = options.maxRate;
    const { plan, phase } = load;
    const part = isolated(load);
    const known = knownMetrics(part);
    const own = plan.thresholds ?? [];
    const kept = thresholdsForPart(own, plan, part);
    const usable = [...kept, ...given].flatMap((text, index) => {
      const threshold = parseThreshold(text, known);
      if (typeof threshold !== "string") return threshold;
      if (index < kept.length) return [];
      throw new PlanError(
        `a step runs only the phase "${phase.name}", without faults that last for a part of it: ${threshold}`,
      );
    });
    const limits = usable.filter((threshold) => !isRequirement(threshold));
    const inverted = limits.find(({ comparison }) => comparison.startsWith(">"));
    if (inverted !== undefined) throw new PlanError(`${inverted.text}: only a throughput can have a lower bound`);
    const coversErrors = limits.some(({ figure }) => /^request\..+\.errors$/.test(figure));
    const added = [...(limits.length === 0 ? [DEFAULT_THRESHOLD] : []), ...(coversErrors ? [] : [ERROR_THRESHOLD])];
    this.thresholds = [...new Set([...usable.map(({ text }) => text), ...added])];
    this.warnings = typoWarnings(usable, plan);
    [this.#load, this.#kinds, this.#stepMs] = [load, kinds, stepMs];
    const { thresholds } = readThresholds({ ...part, thresholds: this.thresholds });
    this.#requestsNeeded = Math.max(...thresholds.map((threshold) => requestsFor(threshold, load)));
    const min = Math.max(Math.min(RATE_MIN, maxRate), Math.ceil((this.#requestsNeeded * 1000) / stepMaxMs));
    this.range = { min, max: Math.min(maxRate, Math.floor((REQUESTS_MAX * 1000) / stepMs)) };
    if (min > this.range.max)
      throw new PlanError(
        `the thresholds need ${this.#requestsNeeded} requests in a step, which take too long at ${this.range.max}/s: raise --step or --max-rate`,
      );
    const step = this.planAt(min, plan.seed);
    this.leftOut = [
      ...plan.faults.flatMap((fault) =>
        fault.phase !== phase.name || part.faults.includes(fault) ? [] : `fault ${fault.name}`,
      ),
      ...own.flatMap((text) => (this.thresholds.includes(text.trim()) ? [] : `threshold ${text}`)),
      ...plan.checks.flatMap((name) => (step.checks.includes(name) ? [] : `check ${name}`)),
    ];
    const [error] = validatePlan(step, kinds);
    if (error !== undefined)
      throw new PlanError(`plan ${plan.name}, as a step: ${error.path.join(".")}: ${error.message}`);
  }

  /** Whether a topology or a fault delays messages during every step. */
  get hasSlowLinks(): boolean {
    const { topology, faults } = this.planAt(this.range.min, 0);
    const delaying = this.#kinds.faults.filter(({ onlyDelays }) => onlyDelays).map(({ name }) => name);
    return topology !== undefined || faults.some(({ fault }) => delaying.includes(fault.kind));
  }

  /** The rate of the first step: `guess`, or else the plan's own. */
  startRate(guess: number | null): number {
    const [{ valueBytes }, { loop }] = [this.#load.plan.keys, this.#load.phase];
    const largest = maxValueBytes({ valueBytes });
    const ownRate = loop.kind === "open" ? loop.ratePerSecond || (loop.to ?? 0) : 0;
    return Math.min(guess ?? ownRate, START_BYTES_PER_SECOND_MAX / largest);
  }

  /** The measured time of a step. At a low rate it is lengthened until every percentile has enough samples. */
  durationMs(rate: number): number {
    return Math.max(this.#stepMs, 100 * Math.ceil((this.#requestsNeeded * 10) / rate));
  }

  /** The plan's warm-ups, a ramp up to `rate`, and the searched phase at that rate. */
  planAt(rate: number, seed: number): Plan {
    const { plan, phase } = this.#load;
    const { faults } = isolated(this.#load);
    const durationMs = this.durationMs(rate);
    const arrivals = phase.loop.kind === "open" ? phase.loop.arrivals : "poisson";
    const ramp: Phase = {
      ...phase,
      name: RAMP_PHASE,
      loop: { kind: "open", arrivals, ratePerSecond: rate / 2, to: rate },
      durationMs: rampMs(this.#stepMs),
      measured: false,
    };
    const step: Plan = {
      ...plan,
      seed,
      phases: [
        ...warmUpsOf(this.#load),
        ramp,
        { ...phase, loop: { kind: "open", arrivals, ratePerSecond: rate }, durationMs },
      ].map((one) => this.#limited(one as Phase)),
      faults: faults.map((fault) => (fault.phase === phase.name ? { ...fault, durationMs } : fault)),
      thresholds: [...this.thresholds, OVERLOAD_THRESHOLD],
    };
    // A check of operations that only other phases send would be inconclusive in every step.
    const applicable = defaultChecks(step, this.#kinds);
    const checks = plan.checks.filter((name) => applicable.includes(name));
    return { ...step, checks: checks.length > 0 ? checks : applicable };
  }

  #limited(phase: Phase): Phase {
    const loop = limitedTo(phase.loop, this.#maxRate);
    if (loop.kind === phase.loop.kind) return { ...phase, loop };
    // At a fixed rate, the throughput is steady from the start.
    const { untilSteadyMs: _, ...fixed } = phase;
    return { ...fixed, loop };
  }
}

/** The number of requests in a step that gives a threshold enough samples. */
function requestsFor({ figure }: Threshold, { plan, phase }: Load): number {
  const { what = "", place, measure = "" } = splitMetricName(figure) ?? {};
  const perRequest = samplesPerRequest({ what }, phase, plan) || 1;
  // A metric with a place, such as one side of a fault, may get the samples of only one member.
  const parts = place === undefined ? 1 : plan.members;
  const samples = percentileOf(measure) === null ? 0 : samplesNeeded(measure) * parts;
  // The watch events of one put are not independent samples, so the margin grows with the events per request.
  const extra = SAMPLES_MARGIN.extra * Math.max(1, perRequest);
  return Math.ceil((samples * SAMPLES_MARGIN.factor + extra) / perRequest);
}
