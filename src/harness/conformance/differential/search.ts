/**
 * Finds the differences between two builds. A change counts only if every replay of the new build has it at the same
 * step, and the replays of the previous build agree on that field of that call throughout.
 */
import { groupBy } from "../../../base/group-by.ts";
import { StatusCode } from "../../../grpc/status.ts";
import { UNSUPPORTED_TEXT } from "../../model/etcd-errors.ts";
import { allEnded } from "../../run/launch/with-cluster.ts";
import type { Build } from "./build.ts";
import { type Change, compare, ruleOf, type Tolerance, type Transcript } from "./compare.ts";
import { isObject, type Reply } from "./reply.ts";
import type { ShrinkPass } from "./shrink.ts";
import { callName, type Scenario, type Step } from "./step.ts";

export interface Finding {
  readonly change: Change;
  /** Its last step has the change. */
  readonly scenario: Scenario;
}

export interface ScenarioResult {
  readonly name: string;
  /** How many of its steps were compared, and how many more both builds offer. */
  readonly compared: number;
  readonly uncompared: number;
  /** Why not all were compared. */
  readonly reason?: string;
  /** The previous build crashed, hung or did not start, which is the `reason`. */
  readonly hasPreviousFailed?: true;
  /** It was stopped, or has a change that its replays neither confirmed nor refuted. */
  readonly isUndecided?: true;
}

type Playable = Pick<Build, "play">;

/** Even a race that goes either way half of the time passes for a difference in less than 1 % of the tests. */
const REPLAYS = 3;
/** How often a scenario is played, each time without the steps at which the builds have diverged. */
const ROUNDS_MAX = 4;
/** A replay ends after this many occurrences of each change. */
const OCCURRENCES = 3;

export class DifferenceSearch {
  /** The confirmed differences, by their rules. */
  readonly findings: Map<string, Finding> = new Map();
  /** The rules in which runs of the previous build differ from each other. */
  readonly noise: Set<string> = new Set();
  /** The other changes that a replay did not repeat. */
  readonly unrepeated: Map<string, Change> = new Map();
  /** For each call, whether the previous build has implemented any of its requests. */
  readonly implemented: Map<string, boolean> = new Map();
  readonly metrics: Record<"previous" | "actual", Transcript["metrics"][]> = { previous: [], actual: [] };
  readonly #previous: Playable;
  readonly #actual: Playable;
  readonly #tolerance: Tolerance;
  readonly #isStopped: () => boolean;

  constructor(previous: Playable, actual: Playable, tolerance: Tolerance, isStopped: () => boolean) {
    this.#previous = previous;
    this.#actual = actual;
    this.#tolerance = tolerance;
    this.#isStopped = isStopped;
  }

  async run(scenario: Scenario): Promise<ScenarioResult> {
    const { name } = scenario;
    let remaining = scenario.steps;
    let result: ScenarioResult = { name, compared: 0, uncompared: remaining.length };
    const undecided = (): ScenarioResult => ({
      ...result,
      isUndecided: true,
      reason: this.#isStopped() ? "it was stopped, or its time was up" : "its replays were disturbed",
    });
    for (let round = 0; round < ROUNDS_MAX; round++) {
      if (this.#isStopped()) return undecided();
      const { steps, previous } = await this.#playOffered({ ...scenario, steps: remaining });
      const answered = { ...scenario, steps: steps.slice(0, previous.entries.length) };
      const actual = await this.#actual.play(answered, () => false);
      const { changes, divergedAt } = compare(steps, previous, actual, this.#tolerance);
      if (!(await this.#confirm(answered, previous, changes))) return undecided();
      if (divergedAt === null) {
        this.metrics.previous.push(previous.metrics);
        this.metrics.actual.push(actual.metrics);
        return { name, compared: steps.length, uncompared: 0 };
      }
      const call = callName(steps[divergedAt] as Step);
      const ending = divergedAt === previous.entries.length ? previous.ending : undefined;
      const reason = ending
        ? `the previous build failed at ${call}: ${ending.reason}`
        : `the builds diverged at ${call}`;
      if (divergedAt >= result.compared)
        result = {
          name,
          compared: divergedAt,
          uncompared: steps.length - divergedAt,
          reason,
          ...(ending && { hasPreviousFailed: true }),
        };
      const isConfirmed = changes.some((change) => change.at === divergedAt && this.findings.has(ruleOf(change)));
      // A step that a stalled host has disturbed gets a second chance.
      if (!isConfirmed && round === 0) continue;
      // Without a start, the later steps would be skipped and the scenario would look complete.
      if (call === "start") break;
      remaining = withoutDivergence(steps, divergedAt, [previous, actual]);
    }
    return result;
  }

  /** Applies one pass of shrinking to the finding of `rule`, for as long as `mayContinue` allows. */
  async shrink(rule: string, pass: ShrinkPass, mayContinue: () => boolean): Promise<void> {
    const candidates = pass((this.findings.get(rule) as Finding).scenario);
    for (let next = candidates.next(); !next.done && mayContinue() && !this.#isStopped(); ) {
      const scenario = next.value;
      const [previous, actual] = await this.#playBoth(scenario, this.#tolerance.skips);
      const { changes } = compare(scenario.steps, previous, actual, this.#tolerance);
      // One cause often changes several fields, so a candidate may shorten other findings too.
      for (const change of changes) {
        const best = this.findings.get(ruleOf(change))?.change.at ?? -1;
        if (change.at < best || (change.at === best && ruleOf(change) === rule))
          this.findings.set(ruleOf(change), findingOf(scenario, change));
      }
      const own = changes.find((change) => ruleOf(change) === rule);
      next = candidates.next(own === undefined ? null : scenario.steps.slice(0, own.at + 1));
    }
  }

  /** Plays the previous build, and drops the steps that it has skipped or does not implement. */
  async #playOffered(scenario: Scenario): Promise<{ readonly steps: readonly Step[]; readonly previous: Transcript }> {
    const whole = await this.#previous.play(scenario, this.#tolerance.skips);
    const isKept = scenario.steps.map((step, at) => {
      const entry = whole.entries[at];
      if (!entry) return entry === undefined;
      const [call, isOffered] = [callName(step), !isUnimplemented(step, entry.reply)];
      this.implemented.set(call, isOffered || this.implemented.get(call) === true);
      return isOffered;
    });
    const entries = whole.entries.filter((_, at) => isKept[at]);
    return { steps: scenario.steps.filter((_, at) => isKept[at]), previous: { ...whole, entries } };
  }

  /** Sorts new changes into findings, noise and unrepeated ones. Resolves with false if some remain undecided. */
  async #confirm(scenario: Scenario, first: Transcript, changes: readonly Change[]): Promise<boolean> {
    let open = [...groupBy(changes, ruleOf).values()].flatMap((group) => group.slice(0, OCCURRENCES));
    const repeats = new Map<Change, number>();
    // A replay that is disturbed before a change says nothing about it, so there are spare ones.
    for (let replay = 0; replay < 2 * REPLAYS; replay++) {
      open = open.filter((change) => !this.findings.has(ruleOf(change)));
      if (open.length === 0) break;
      // A crash in the background does not come at the same step every time.
      const length = open.some(isEnding) ? undefined : Math.max(...open.map(({ at }) => at)) + 1;
      const steps = scenario.steps.slice(0, length);
      const [previous, actual] = await this.#playBoth({ ...scenario, steps }, () => false);
      if (this.#isStopped()) return false;
      const control = compare(steps, first, previous, this.#tolerance);
      const again = compare(steps, first, actual, this.#tolerance);
      const noise = new Set(control.changes.map(ruleOf));
      const reached = Math.min(control.divergedAt ?? Infinity, again.divergedAt ?? Infinity);
      open = open.filter((change) => {
        const rule = ruleOf(change);
        if (noise.has(rule)) {
          this.noise.add(rule);
          return false;
        }
        if (isEnding(change) ? previous.ending !== undefined : change.at > reached) return true;
        const isRepeated = isEnding(change)
          ? actual.ending !== undefined
          : again.changes.some((other) => other.at === change.at && other.field === change.field);
        if (!isRepeated) this.unrepeated.set(rule, change);
        else repeats.set(change, (repeats.get(change) ?? 0) + 1);
        if (repeats.get(change) === REPLAYS && !this.findings.has(rule))
          this.findings.set(rule, findingOf(scenario, change));
        return isRepeated;
      });
    }
    return open.every((change) => this.findings.has(ruleOf(change)));
  }

  /** Side by side, so that a busy host disturbs both alike. */
  async #playBoth(scenario: Scenario, skips: Tolerance["skips"]): Promise<readonly [Transcript, Transcript]> {
    const plays = [this.#previous, this.#actual].map((build) => build.play(scenario, skips));
    return (await allEnded(plays)) as readonly [Transcript, Transcript];
  }
}

function findingOf(scenario: Scenario, change: Change): Finding {
  return { change, scenario: { ...scenario, steps: scenario.steps.slice(0, change.at + 1) } };
}

function isEnding({ replies }: Change): boolean {
  return replies.length === 0;
}

function isUnimplemented(step: Step, { error }: Reply): boolean {
  if (!isObject(error)) return false;
  // An endpoint that exists explains its 404 in JSON. The gateway has one message for paths that it does not know.
  if (error["status"] === 404)
    return ("body" in error && !callName(step).startsWith("HEAD")) || error["message"] === "Not Found";
  return error["code"] === StatusCode.UNIMPLEMENTED || UNSUPPORTED_TEXT.test(String(error["message"]));
}

/** Removes the step `at`, and the later steps of its call that only one build has refused in the same words. */
function withoutDivergence(steps: readonly Step[], at: number, transcripts: readonly Transcript[]): readonly Step[] {
  const errorsAt = (i: number) => transcripts.map(({ entries }) => entries[i]?.reply["error"]);
  const signatureAt = (i: number): string => JSON.stringify([callName(steps[i] as Step), errorsAt(i)]);
  const isRefusal = errorsAt(at).some((error) => error !== undefined);
  return steps.filter((_, i) => i !== at && !(isRefusal && i > at && signatureAt(i) === signatureAt(at)));
}
