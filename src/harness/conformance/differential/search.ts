/**
 * Finds the differences between two builds. A crash of the new build counts at once, and any other change if its
 * replays confirm it (trial.ts).
 */
import { StatusCode } from "../../../grpc/status.ts";
import { UNSUPPORTED_TEXT } from "../../model/etcd-errors.ts";
import { siteOf } from "../../model/failure.ts";
import { allEnded } from "../../run/launch/with-cluster.ts";
import type { Build } from "./build.ts";
import { kindOf, occurrenceOf, topicOf, wordsOf } from "./classes.ts";
import {
  type Change,
  type Comparison,
  changeOfEnding,
  compare,
  isEnding,
  ruleOf,
  type Tolerance,
  type Transcript,
} from "./compare.ts";
import { exampleOf, type Finding, Findings } from "./findings.ts";
import { isObject, type Reply } from "./reply.ts";
import type { ShrinkPass } from "./shrink.ts";
import { callName, type Scenario, type Step } from "./step.ts";
import { NEW_TRIAL, type Trial, type TrialVerdict, verdictOfTrial, withReplay } from "./trial.ts";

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

/** Both builds, each compared with the first play of the previous one. */
interface Replay extends Readonly<Record<"previous" | "actual", Comparison>> {
  readonly scenario: Scenario;
}

type Playable = Pick<Build, "play">;

/** How often a scenario is played, each time without the steps at which the builds have diverged. */
const ROUNDS_MAX = 12;
/** How many rounds may end for a reason other than a confirmed difference. */
const SETBACKS_MAX = 5;
/** After this many differences of one call have ended a round, the scenario goes on without that call. */
const DIVERGENCES_MAX = 4;
/** How many occurrences of each change a replay covers. One suffices for a change that has repeated consistently. */
const OCCURRENCES = 3;
/**
 * A change that has not recurred is dismissed after this many replays. A start gets fewer, because a busy host often
 * delays it.
 */
const PATIENCE = { start: 2, request: 5 } as const;

export class DifferenceSearch {
  readonly findings: Findings = new Findings();
  /** The rules in which runs of the previous build differ from each other. */
  readonly noise: Set<string> = new Set();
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
    // A change that recurs in a later round continues its trial. Restarting it would raise the false positive rate.
    const trials = new Map<Finding, Trial>();
    const setbacks: Step[] = [];
    const divergences: string[] = [];
    const givenUp: Step[] = [];
    for (let round = 0; round < ROUNDS_MAX && setbacks.length < SETBACKS_MAX; round++) {
      if (this.#isStopped()) return undecided();
      const { steps, previous } = await this.#playOffered({ ...scenario, steps: remaining });
      if (this.#isStopped()) return undecided();
      const answered = { ...scenario, steps: steps.slice(0, previous.entries.length) };
      const actual = await this.#actual.play(answered, () => false);
      this.#recordCrash({ ...scenario, steps }, actual);
      const { changes, divergedAt } = compare(steps, previous, actual, this.#tolerance);
      if (!(await this.#confirm(answered, previous, changes, trials))) return undecided();
      if (divergedAt === null) {
        this.metrics.previous.push(previous.metrics);
        this.metrics.actual.push(actual.metrics);
        return { name, compared: steps.length, ...leftOut(givenUp) };
      }
      const step = steps[divergedAt] as Step;
      const call = callName(step);
      const ending = divergedAt === previous.entries.length ? previous.ending : undefined;
      const reason = ending
        ? `the previous build failed at ${call}: ${ending.reason}`
        : `the builds diverged at ${call}`;
      if (divergedAt >= result.compared)
        result = {
          name,
          compared: divergedAt,
          uncompared: steps.length - divergedAt + givenUp.length,
          reason,
          ...(ending && { hasPreviousFailed: true }),
        };
      const isConfirmed = changes.some((change) => change.at === divergedAt && this.findings.of(change)?.isConfirmed);
      if (isConfirmed) divergences.push(call);
      else {
        // Retry the step once, in case the host stalled. Dropping it would alter the later responses and their classes.
        const getsSecondChance = !setbacks.includes(step) && (setbacks.length === 0 || ending?.crash === undefined);
        setbacks.push(step);
        if (getsSecondChance) continue;
      }
      // Without a start, the later steps would be skipped and the scenario would look complete.
      if (call === "start") break;
      const alike = refusedAlike(steps, divergedAt, [previous, actual]);
      if (isConfirmed) for (const at of alike) this.#recordRefusal(answered, at, previous, actual);
      const later = steps.filter((_, at) => at > divergedAt && !alike.includes(at));
      const isHopeless = divergences.filter((other) => other === call).length >= DIVERGENCES_MAX;
      const isGivenUp = (other: Step): boolean => isHopeless && callName(other) === call;
      givenUp.push(...later.filter(isGivenUp));
      remaining = [...steps.slice(0, divergedAt), ...later.filter((other) => !isGivenUp(other))];
    }
    return result;
  }

  /** Applies one pass of shrinking to the finding's example, for as long as `mayContinue` allows. */
  async shrink(finding: Finding, pass: ShrinkPass, mayContinue: () => boolean): Promise<void> {
    const kind = kindOf(finding.change);
    const candidates = pass(finding.scenario);
    for (let next = candidates.next(); !next.done && mayContinue() && !this.#isStopped();) {
      const scenario = next.value;
      const [previous, actual] = await this.#playBoth(scenario, this.#tolerance.skips);
      // An interrupted candidate looks like a hang or a failed start, and must not replace a real example of either.
      if (this.#isStopped()) return;
      // A candidate may make any build exit, as by removing a running member.
      if (previous.ending === undefined && this.#hasNewSignature(actual)) this.#recordCrash(scenario, actual);
      const { changes } = compare(scenario.steps, previous, actual, this.#tolerance);
      const own = changes.find((change) => kindOf(change) === kind && change.field === finding.change.field);
      // One cause often changes several fields, so a candidate may shorten other findings too.
      for (const change of changes) {
        const best = this.findings.of(change);
        if (best?.change.field !== change.field) continue;
        if (change.at < best.change.at || (change.at === best.change.at && change === own))
          Object.assign(best, exampleOf(scenario, change));
      }
      next = candidates.next(own === undefined ? null : scenario.steps.slice(0, own.at + 1));
    }
  }

  /** A crash counts wherever it happens, also after the builds have diverged. */
  #recordCrash(scenario: Scenario, { entries, ending }: Transcript): void {
    if (ending?.crash === undefined) return;
    const { steps } = scenario;
    this.findings.record(scenario, changeOfEnding(steps, Math.min(entries.length, steps.length - 1), ending));
  }

  #hasNewSignature({ ending }: Transcript): boolean {
    const signature = ending?.crash?.signature;
    if (!signature) return false;
    return !this.findings.confirmed().some(({ change }) => siteOf(change.crash?.signature ?? "") === siteOf(signature));
  }

  /** Records a later step that is dropped for the same refusal, so that a `known` entry must cover that step too. */
  #recordRefusal(scenario: Scenario, at: number, previous: Transcript, actual: Transcript): void {
    const alone = (whole: Transcript): Transcript => ({ ...whole, entries: whole.entries.slice(at, at + 1) });
    const { changes } = compare(scenario.steps.slice(at, at + 1), alone(previous), alone(actual), this.#tolerance);
    for (const change of changes) this.findings.record(scenario, { ...change, at });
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

  /** Records the changes, and replays those of a new kind. Resolves with false if some remain undecided. */
  async #confirm(
    scenario: Scenario,
    first: Transcript,
    changes: readonly Change[],
    trials: Map<Finding, Trial>,
  ): Promise<boolean> {
    const recorded = (found: readonly Change[]) =>
      Map.groupBy(found, (change) => this.findings.record(scenario, change));
    // After a stop, record nothing: an interrupted scenario looks like a hang.
    if (this.#isStopped()) return changes.length === 0;
    const open = new Map([...recorded(changes)].filter(([{ isConfirmed }]) => !isConfirmed));
    let isDecided = true;
    while (open.size > 0) {
      const awaited = [...open].flatMap(([finding, seen]) => {
        const isSteady = (trials.get(finding)?.actual ?? 0) > 0 && finding.variations.size === 0;
        return seen.slice(0, isSteady ? 1 : OCCURRENCES);
      });
      const replay = await this.#replay(scenario, first, awaited);
      if (this.#isStopped()) return false;
      for (const [finding, seen] of open) {
        const verdict = this.#count(finding, seen, replay, trials);
        if (verdict !== "open") open.delete(finding);
        if (verdict === "undecided") isDecided = false;
      }
      // An intermittent change may show at further requests, or for the first time.
      const noisy = new Set(replay.previous.changes.map(topicOf));
      const further = replay.actual.changes.filter((change) => !isEnding(change) && !noisy.has(topicOf(change)));
      const tried = new Set([...trials.keys()].map(({ change }) => topicOf(change)));
      for (const [finding, seen] of recorded(further))
        if (!finding.isConfirmed && !tried.has(topicOf(finding.change))) open.set(finding, seen);
    }
    return isDecided;
  }

  async #replay(scenario: Scenario, first: Transcript, awaited: readonly Change[]): Promise<Replay> {
    // A hang may occur at a different step each time, so all steps are replayed. A failed launch is always step 0.
    const mayMove = awaited.some((change) => isEnding(change) && change.at > 0);
    const steps = scenario.steps.slice(0, mayMove ? undefined : Math.max(...awaited.map(({ at }) => at)) + 1);
    const [previous, actual] = await this.#playBoth({ ...scenario, steps }, () => false);
    this.#recordCrash({ ...scenario, steps }, actual);
    return {
      scenario: { ...scenario, steps },
      previous: compare(steps, first, previous, this.#tolerance),
      actual: compare(steps, first, actual, this.#tolerance),
    };
  }

  /** Adds the replay to the finding's trial. `seen` are the changes that have led to it. */
  #count(finding: Finding, seen: readonly Change[], replay: Replay, trials: Map<Finding, Trial>): TrialVerdict {
    const change = seen[0] as Change;
    const trial = withReplay(trials.get(finding) ?? NEW_TRIAL, whoDiffers(change, replay));
    trials.set(finding, trial);
    noteVariations(finding, seen, replay);
    // A concurrent scenario may have confirmed the finding meanwhile.
    if (finding.isConfirmed) return "confirmed";
    const { disturbed: _, ...replays } = trial;
    const verdict = verdictOfTrial(trial, change.call === "start" ? PATIENCE.start : PATIENCE.request);
    finding.replays = replays;
    finding.isConfirmed = verdict === "confirmed";
    if (verdict === "unproven" && trial.previous > 0) this.noise.add(ruleOf(change));
    return verdict;
  }

  /** Side by side, so that a busy host disturbs both alike. */
  async #playBoth(scenario: Scenario, skips: Tolerance["skips"]): Promise<readonly [Transcript, Transcript]> {
    const plays = [this.#previous, this.#actual].map((build) => build.play(scenario, skips));
    return (await allEnded(plays)) as readonly [Transcript, Transcript];
  }
}

/** Which builds showed the change in this replay. Null if one of them did not reach the change's step. */
function whoDiffers(change: Change, replay: Replay): Record<"previous" | "actual", boolean> | null {
  const isAlike = (other: Change): boolean =>
    isEnding(change) ? other.field === change.field : topicOf(other) === topicOf(change);
  const isRepeat = (other: Change): boolean =>
    isAlike(other) && (isEnding(change) || other.at === change.at || kindOf(other) === kindOf(change));
  const hasReached = ({ divergedAt, changes }: Comparison): boolean =>
    divergedAt === null || divergedAt > change.at || (divergedAt === change.at && !changes.some(isEnding));
  const previous = replay.previous.changes.some(isAlike);
  const actual = replay.actual.changes.some(isRepeat);
  const isComplete = (previous || hasReached(replay.previous)) && (actual || hasReached(replay.actual));
  return isComplete ? { previous, actual } : null;
}

function noteVariations({ kind, variations }: Finding, seen: readonly Change[], { scenario, actual }: Replay): void {
  const again = actual.changes.filter((change) => kindOf(change) === kind);
  for (const change of seen) {
    const repeat = again.find(({ at, field }) => at === change.at && field === change.field);
    if (repeat === undefined) {
      if (change.at < (actual.divergedAt ?? scenario.steps.length)) variations.add("requests");
    } else if (occurrenceOf(scenario, repeat).digest !== occurrenceOf(scenario, change).digest)
      variations.add("values");
  }
}

function leftOut(steps: readonly Step[]): Pick<ScenarioResult, "uncompared" | "reason"> {
  if (steps.length === 0) return { uncompared: 0 };
  const calls = [...new Set(steps.map(callName))].join(" and ");
  return {
    uncompared: steps.length,
    reason: `the builds kept diverging at ${calls}, whose later requests were left out`,
  };
}

export function isUnimplemented(step: Step, { error }: Reply): boolean {
  if (!isObject(error)) return false;
  // An endpoint that exists explains its 404 in JSON. The gateway has one message for paths that it does not know.
  if (error["status"] === 404)
    return ("body" in error && !callName(step).startsWith("HEAD")) || error["message"] === "Not Found";
  return error["code"] === StatusCode.UNIMPLEMENTED || UNSUPPORTED_TEXT.test(String(error["message"]));
}

/** If only one build has refused the step `at`: the later steps of its call that it alone refuses in the same words. */
function refusedAlike(steps: readonly Step[], at: number, transcripts: readonly Transcript[]): readonly number[] {
  const errorsAt = (i: number) => transcripts.map(({ entries }) => entries[i]?.reply["error"]);
  const signatureAt = (i: number): string => JSON.stringify([callName(steps[i] as Step), errorsAt(i).map(wordsOf)]);
  const isAnswered = (i: number): boolean => transcripts.every(({ entries }) => entries[i]);
  if (errorsAt(at).filter((error) => error !== undefined).length !== 1) return [];
  return [...steps.keys()].filter((i) => i > at && isAnswered(i) && signatureAt(i) === signatureAt(at));
}
