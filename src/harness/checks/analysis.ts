/**
 * Checks a history against the reference model once, and gives each of the model's checks its share of the result. It
 * runs the layers in order: index/, gaps/, search/ and replay/. docs/internals/checker.md explains them.
 */

import { sum } from "../../base/sum.ts";
import type { RunHistory } from "../history/run-history.ts";
import type { Doubt } from "../model/doubts.ts";
import { formatCount, plural } from "../model/format.ts";
import { traitsOf } from "../model/store-traits.ts";
import type { CheckResult, Finding, VerdictKind } from "../model/verdict.ts";
import type { Budget } from "./budget.ts";
import { type CheckLabels, Findings, increase, sentenceOf } from "./findings.ts";
import { Gaps } from "./gaps/gaps.ts";
import { IndexedHistory } from "./index/history.ts";
import type { Continuation } from "./index/past.ts";
import { withComparisonsAsReads } from "./kubernetes-view.ts";
import type { CheckProgress } from "./progress.ts";
import type { Anomalies, CheckAnomalies } from "./replay/anomalies.ts";
import { type Anomaly, MODEL_CHECKS, type ModelCheck } from "./replay/anomaly.ts";
import { checkCompactionPace } from "./replay/compaction-pace.ts";
import { Compactions, type UnrecordedCompactions } from "./replay/compactions.ts";
import { checkErrors } from "./replay/errors.ts";
import { checkLeaseKeyLists } from "./replay/lease-key-lists.ts";
import { checkLeasedKeys } from "./replay/leased-keys.ts";
import { checkGaps, checkMonotonicReads, checkRealTime } from "./replay/order.ts";
import { Replay, SHARED } from "./replay/replay.ts";
import { checkResponses } from "./replay/responses.ts";
import { checkWatches } from "./replay/watches.ts";
import { LogSearch } from "./search/log-search.ts";
import { Oracle } from "./search/oracle.ts";
import { Prover } from "./search/prover.ts";
import { stepOf } from "./steps.ts";

/** The size of the largest history that is compared with more than one complete log. */
const REPEATED_RECORDS_MAX = 20_000;

export interface AnalysisOptions {
  /** The checks whose results are wanted. An anomaly is explained by a finding of one of these only. */
  readonly checks: readonly string[];
  /** Returns the budget of one search over this many operations. */
  readonly budgetFor: (operations: number) => Budget;
  readonly unrecorded: UnrecordedCompactions;
  readonly progress?: CheckProgress | undefined;
}

/** What a check adds to the model's result. */
interface Presentation {
  /** What was checked, and what to say after it if nothing is wrong. */
  readonly scope: string;
  readonly success: string;
  /** The rules or features to list if the history did not exercise them. */
  readonly features?: readonly string[];
  /** Default: the number of responses. */
  readonly checked?: number;
  /** Why the check cannot pass, and findings from outside the model. */
  readonly doubt?: Doubt | null;
  readonly findings?: readonly Finding[];
  /** What was left out besides what the model could not check. */
  readonly unchecked?: readonly string[];
}

/** A history with the best log that the search found for it. */
export interface Comparison {
  readonly replay: Replay;
  readonly compactions: Compactions;
  /** The anomalies to report. */
  readonly anomalies: Anomalies;
  /** Whether no log explains the history. */
  readonly isRefuted: boolean;
}

/** The counts of all epochs so far, by check: the uses of each rule, and the responses not checked in full. */
export type Totals = Readonly<Partial<Record<ModelCheck, CheckTotals>>>;
type CheckTotals = Record<"uses" | "skipped" | "unproven", Readonly<Record<string, number>>>;

/** Finds the log of a history, or with `continuation` of a window, and compares every response with it. */
export function compareWithModel(
  recorded: RunHistory,
  options: AnalysisOptions,
  continuation: Continuation | null = null,
): Comparison {
  const first = compareOnce(recorded, options, continuation, false);
  const { gaps, anomalies } = first.replay;
  const needsGuess = hasViolation(first) ? gaps.assumesNewLeases : first.isExhausted || anomalies.firstOutside.size > 0;
  // The log had to guess a state that the history does not show. A violation must remain with the other guesses.
  const second = needsGuess && gaps.outside.exists ? compareOnce(recorded, options, continuation, true) : first;
  const result = hasViolation(first) || hasViolation(second) ? second : first;
  // No log explains the history with the first guess, so every anomaly of that log depends on it.
  const isGuessWrong = !hasViolation(result) && (hasViolation(first) || first.isExhausted);
  const [owner, doubted] = isGuessWrong ? [gaps, anomalies.first] : [result.replay.gaps, result.anomalies.firstOutside];
  // A later epoch may show more of that state.
  for (const [check, anomaly] of continuation?.isLast === false ? [] : doubted)
    if (!result.replay.doubts.has(check)) result.replay.doubts.set(check, outsideDoubt(owner, anomaly));
  return result;
}

export function hasViolation({ isRefuted, anomalies }: Comparison): boolean {
  return isRefuted || anomalies.hasProven;
}

function compareOnce(
  recorded: RunHistory,
  { budgetFor, unrecorded, progress }: AnalysisOptions,
  continuation: Continuation | null,
  isSpeculative: boolean,
): Comparison & Pick<LogSearch, "isExhausted"> {
  progress?.startStage("indexing");
  const indexed = new IndexedHistory(recorded, continuation);
  const history = traitsOf(recorded.header).profile === "kubernetes" ? withComparisonsAsReads(indexed) : indexed;
  progress?.startStage("ordering");
  const gaps = new Gaps(history, isSpeculative);
  const prover = new Prover(gaps);
  const oracle = new Oracle(gaps, prover);
  const compactions = new Compactions(gaps, unrecorded);
  let latest: { readonly replay: Replay; readonly rewinds: number } | null = null;
  const replayed = (): Replay => {
    if (latest?.rewinds !== search.rewinds)
      latest = { replay: compare(new Replay(oracle, search.unexplained), compactions), rewinds: search.rewinds };
    return latest.replay;
  };
  // The whole comparison is the last constraint, which makes the search exact for what the others do not cover.
  const cost = history.length + history.events.length;
  const whole = {
    revision: gaps.clock.lastRevision,
    cost,
    isMet: () => cost > REPEATED_RECORDS_MAX || replayed().anomalies.isDecided,
    mayBeOutside: () => replayed().anomalies.firstOutside.size > 0,
  };
  const search: LogSearch = new LogSearch(gaps, {
    constraints: [...oracle.constraints().filter(({ revision }) => revision <= whole.revision), whole],
    budget: budgetFor(history.operations.length),
    isHopeless: (gap) => prover.isHopeless(gap),
    onGuess: (key, revision) => prover.noteGuess(key, revision),
    mayBeCompacted: (revision) => compactions.mayHaveReached(revision, Number.POSITIVE_INFINITY, revision),
  });
  search.run();
  progress?.startStage("replaying");
  const replay = replayed();
  const { isRefuted, isExhausted } = search;
  return { replay, compactions, anomalies: replay.anomalies, isRefuted, isExhausted };
}

function outsideDoubt({ history, olderKeys }: Gaps, { source, key }: Anomaly): Doubt {
  const older = olderKeys.mayExist ? ["the store's state before the history"] : [];
  const cause = [...older, ...(older.length > 0 && history.isExclusive ? [] : ["the writes of other clients"])].join(
    " or ",
  );
  const example = sentenceOf(stepOf(typeof source === "number" ? history.record(source) : source, key?.name));
  return { cause: "other-clients", text: `some responses depend on ${cause}, and could not be decided: ${example}` };
}

export class Analysis {
  readonly replay: Replay;
  readonly totals: Readonly<Record<ModelCheck, CheckTotals>>;
  readonly #comparison: Comparison;
  readonly #anomalies: ReadonlyMap<string, CheckAnomalies>;

  /** `checks` are those of `AnalysisOptions`, and `earlier` the totals of the previous epoch. */
  constructor(comparison: Comparison, checks: readonly string[], earlier: Totals = {}) {
    const { replay, anomalies, isRefuted } = comparison;
    this.replay = replay;
    this.#comparison = comparison;
    this.#anomalies = anomalies.summarize(checks, isRefuted);
    const totalsOf = (check: ModelCheck): CheckTotals => ({
      uses: added(added(earlier[check]?.uses, replay.exercised[check]), violationCounts(this.#anomalies.get(check))),
      skipped: added(earlier[check]?.skipped, replay.unchecked[check]),
      unproven: added(earlier[check]?.unproven, this.#anomalies.get(check)?.unchecked),
    });
    this.totals = Object.fromEntries(MODEL_CHECKS.map((check) => [check, totalsOf(check)])) as Analysis["totals"];
  }

  /** How often the history so far exercised a rule of a check. */
  uses(check: ModelCheck, rule = "responses"): number {
    return this.totals[check].uses[rule] ?? 0;
  }

  result(kind: CheckLabels & { readonly name: ModelCheck }, presentation: Presentation): CheckResult {
    const { scope, success, features = [], checked = this.uses(kind.name), findings: others = [] } = presentation;
    const own = this.#anomalies.get(kind.name);
    const findings = new Findings(this.replay.history.recorded.events);
    for (const finding of [...(own?.findings ?? []), ...others]) findings.addFinding(finding);
    for (const found of own?.kinds ?? []) findings.addKind(found);
    const total = (own?.total ?? 0) + others.length;
    const ownDoubt = this.#doubt(kind.name, own?.unresolved ?? 0);
    const { doubt: other = null } = presentation;
    // A later epoch may bring the missing data, but does not repeat the model's doubt.
    const doubt = this.replay.history.continuation === null ? (other ?? ownDoubt) : (ownDoubt ?? other);
    const causes = this.#causesText(kind.name);
    const rules = kind.rules?.filter((rule) => own?.rules.has(rule));
    const soFar = this.uses(kind.name, "anomalies") + others.length;
    const rulesSoFar = kind.rules?.filter((rule) => this.uses(kind.name, `violated ${rule}`) > 0);
    const summary = `${scope}: ${total > 0 ? `${plural(soFar, "anomaly", "anomalies")}${rulesSoFar === undefined ? "" : ` against ${rulesSoFar.join(", ")}`}${causes}` : (doubt?.text ?? success)}.`;
    const result = findings.result(
      kind,
      Math.max(checked, total),
      total > 0 || doubt === null ? "valid" : doubt.cause,
      summary,
    );
    const notExercised = features.filter((feature) => this.uses(kind.name, feature) === 0);
    const unchecked = [...this.#unchecked(kind.name), ...(presentation.unchecked ?? [])];
    const undecided = sum(Object.values(this.totals[kind.name].unproven));
    return {
      ...result,
      judged: checked,
      ...(total > 0 ? { verdict: "invalid" } : {}),
      ...(total > 0 && doubt !== null ? { doubt: { cause: doubt.cause, text: `${doubt.text}.` } } : {}),
      ...(undecided > 0 ? { undecided } : {}),
      ...(total > 0 && rules !== undefined ? { rules } : {}),
      ...(notExercised.length > 0 ? { notExercised } : {}),
      ...(unchecked.length > 0 ? { unchecked } : {}),
      ...this.replay.toleratedBy(kind.name).field(),
    };
  }

  /** The worst verdict of these checks, whether or not the plan has them. */
  verdictOn(checks: readonly ModelCheck[]): VerdictKind {
    const { anomalies, isRefuted } = this.#comparison;
    const all = [...anomalies.summarize(checks, isRefuted).values()];
    return all.some(({ total }) => total > 0)
      ? "invalid"
      : all.some(({ unresolved }) => unresolved > 0)
        ? "unknown"
        : "valid";
  }

  /** Refers to the other checks that list anomalies of this one. For watches it says how many, unless that is all. */
  #causesText(check: ModelCheck): string {
    const causes = [...(this.#anomalies.get(check)?.explainedBy ?? [])].map((cause) => `the ${cause}`).join(" and ");
    const listed = this.uses(check, "listed anomalies");
    if (check !== "watch" || listed === 0) return causes === "" ? "" : ` (see ${causes})`;
    const others = this.uses(check, "anomalies") - listed;
    // The causes of an earlier epoch are not known any more.
    return others === 0 ? "" : ` (for ${formatCount(others)} of them, see ${causes || "the other checks"})`;
  }

  #doubt(check: ModelCheck, unresolved: number): Doubt | null {
    const doubt = this.replay.doubts.get(check);
    if (doubt !== undefined) return doubt;
    const [overwritten] = [...this.replay.sharedKeys].find(([, isOursToo]) => isOursToo) ?? [];
    if (overwritten !== undefined && this.replay.unchecked[check].has(SHARED))
      return { cause: "other-clients", text: `another client wrote ${overwritten.name}, which the history writes too` };
    if (unresolved === 0) return null;
    const text = `${plural(unresolved, "response")} could not be decided: the search found no order for the writes of unknown outcome, and no proof that there is none`;
    return { cause: "checker-budget", text };
  }

  #unchecked(check: ModelCheck): string[] {
    const { history, gaps } = this.replay;
    const { skipped, unproven } = this.totals[check];
    const notes = Object.entries(skipped).map(
      ([reason, number]) => `${plural(number, "response")} not checked in full: ${reason}.`,
    );
    for (const [rule, number] of Object.entries(unproven))
      notes.push(
        `${plural(number, rule === "Errors" ? "error" : rule === "Lease" ? "lease" : rule === "Field deleted" ? "rewrite" : "range")} not checked in full: unobserved writes of unknown outcome may matter.`,
      );
    if (check === "linearizable" && !history.isExclusive)
      notes.push(
        "The history does not have every write to the store, so a revision without a known write is accepted.",
      );
    if (check === "linearizable" && gaps.olderKeys.count > 0)
      notes.push(
        `${plural(gaps.olderKeys.count, "key")} existed before the history. The first response about each is trusted.`,
      );
    if (
      this.#comparison.compactions.isIncomplete &&
      (check === "watch" || (check === "lists" && this.uses(check, "compacted errors") > 0))
    )
      notes.push('The history may lack compactions, so "compacted" errors and a missing prev_kv are accepted.');
    return notes;
  }
}

function compare(replay: Replay, compactions: Compactions): Replay {
  countRequests(replay);
  checkResponses(replay);
  checkRealTime(replay);
  checkMonotonicReads(replay);
  checkGaps(replay);
  checkLeasedKeys(replay);
  checkLeaseKeyLists(replay);
  checkErrors(replay, compactions);
  const doubt = checkWatches(replay, compactions);
  if (doubt !== null) replay.doubts.set("watch", doubt);
  checkCompactionPace(replay, compactions);
  doubtDeletes(replay);
  return replay;
}

/** A store that deletes keys without a request looks the same, so no check passes on a log that needs one. */
function doubtDeletes(replay: Replay): void {
  const deleted = replay.otherClientsDelete();
  if (deleted === undefined) return;
  const text = `a watcher saw the delete of ${deleted.key.name} (revision ${deleted.modRevision}), which is missing from the history and may be another client's`;
  for (const check of MODEL_CHECKS) replay.doubts.set(check, { cause: "other-clients", text });
}

/** Counts the requests that the summaries mention beside the responses. */
function countRequests(replay: Replay): void {
  const { history, gaps } = replay;
  const unknown = gaps.candidates.requests.flatMap(({ writers }) => writers);
  replay.exercise("linearizable", "unknown writes", unknown.filter((writer) => history.isNew(writer)).length);
  for (const record of history.recorded.compactions ?? [])
    if (record.outcome.kind === "ok" && history.isNew(record)) replay.exercise("lists", "compactions");
}

/** What the summary of a later epoch needs to know of a check's anomalies. */
function violationCounts(anomalies: CheckAnomalies | undefined): Map<string, number> {
  const counts = new Map<string, number>();
  if (anomalies !== undefined) counts.set("anomalies", anomalies.total);
  for (const { count = 1, related = 0 } of anomalies?.findings ?? [])
    increase(counts, "listed anomalies", count + related);
  for (const rule of anomalies?.rules ?? []) counts.set(`violated ${rule}`, 1);
  return counts;
}

function added(
  earlier: Readonly<Record<string, number>> = {},
  counts: ReadonlyMap<string, number> = new Map(),
): Record<string, number> {
  const sums = { ...earlier };
  for (const [name, count] of counts) sums[name] = (sums[name] ?? 0) + count;
  return sums;
}
