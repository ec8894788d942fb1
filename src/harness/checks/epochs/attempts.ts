/**
 * Compares a window with the model in up to three attempts, of which only the later ones need the archived writes.
 *
 * A settled state does not tell which writes led to it: if one of two unseen puts raised a version, the other is still
 * available, and the search only guessed which. A write that the released log contains is therefore archived, as spent,
 * with what the responses showed of it. An epoch makes up to three attempts:
 *
 * 1. It uses only the recent writes that are not spent. A log that explains the window continues the released log, and
 *    uses no write twice, which proves the PASS. Almost every epoch ends here, so its cost does not grow with the
 *    archive.
 * 2. Otherwise it adds the archived writes, and each spent one whose place another write could have taken. No log of
 *    the whole history has more writes left, so an anomaly that is proven now proves the FAIL.
 * 3. If the second attempt needed a spent write, that write trades places with an unused one that had started in time
 *    and differs only in a value that no response showed. The epoch then tries again without the spent writes. If that
 *    fails, the answer depends on released records, and the verdict is INCONCLUSIVE.
 *
 * If the history lacks some writers, as it does with locks, a value that no request of the window wrote may be theirs,
 * or a released write that was applied again. That too is INCONCLUSIVE.
 */
import type { LeaseRecord } from "../../model/history.ts";
import { type AnalysisOptions, type Comparison, compareWithModel, hasViolation } from "../analysis.ts";
import type { Past, PastLease } from "../index/past.ts";
import { Anomalies } from "../replay/anomalies.ts";
import { type Anomaly, MODEL_CHECKS } from "../replay/anomaly.ts";
import type { Archive, UnknownWrite } from "./archive.ts";
import { leasesNamedIn, recallLeases } from "./leases.ts";
import { recallWrites, tradePlaces, usedWrites } from "./unknown-writes.ts";
import { unfinishedSessions } from "./watches.ts";
import type { Window } from "./window.ts";

const IN_FLIGHT = { kind: "unknown", reason: "it may have been in flight at the end of the epoch" } as const;

interface Inputs {
  readonly window: Window;
  readonly past: Past | null;
  /** The earlier writes of unknown outcome that are not in the archive. */
  readonly recent: readonly UnknownWrite[];
  readonly archive: Archive;
  readonly isLast: boolean;
  /** Every request that was in flight at this time has been recorded. */
  readonly settledNs: number;
  /** Grants to assume in addition to the recorded ones. */
  readonly assumed?: readonly LeaseRecord[];
  readonly options: AnalysisOptions;
}

export interface Attempt extends Comparison {
  /** The writes that the log contains, each with its revision. */
  readonly used: ReadonlyMap<UnknownWrite, number>;
  /** The writes that the archive lacks, or has in an outdated state. */
  readonly unarchived: readonly UnknownWrite[];
  /** Set if its anomalies are held back. The log may then be wrong, so the epoch must release nothing. */
  readonly awaitsRecords?: true;
}

/**
 * Two kinds of records can explain an anomaly from a later segment: a grant, which is recorded when it ends, and the
 * event of another client's delete. Like the check `lease`, the model waits for them, and holds recent anomalies back.
 */
export function compareWindow(inputs: Inputs): Attempt {
  const result = bestAttempt(inputs);
  const { history } = result.replay;
  const isRecent = ({ source }: Anomaly): boolean =>
    (typeof source === "number" ? history.endNs(source) : source.atNs) >= inputs.settledNs;
  if (inputs.isLast || !hasViolation(result) || !result.anomalies.ofWindow.every(isRecent)) return result;
  if (!mayAwaitDelete(result) && !isExplainedByGrants(inputs, history.recorded.leases)) return result;
  return { ...result, anomalies: new Anomalies(history), isRefuted: false, awaitsRecords: true };
}

/** Whether some watcher has yet to reach the anomalies, so that it may still show a delete before them. */
function mayAwaitDelete({ replay: { history, gaps }, anomalies }: Comparison): boolean {
  if (!gaps.otherClients.mayDeleteOurs) return false;
  const reached = unfinishedSessions(history).reduce((lowest, { last }) => Math.min(lowest, last), Infinity);
  return anomalies.ofWindow.every(({ revision }) => revision > reached);
}

/** Whether grants that are still in flight would remove every violation. */
function isExplainedByGrants(inputs: Inputs, leases: readonly LeaseRecord[]): boolean {
  if (leases.length === 0) return false;
  // Each id may have begun one more lifetime than the window shows, and another after each revocation.
  const assumed = leases
    .filter(({ action }) => action === "grant" || action === "revoke")
    .map(
      (record): LeaseRecord => ({
        ...record,
        action: "grant",
        startNs: Math.max(0, inputs.settledNs),
        outcome: IN_FLIGHT,
      }),
    );
  return !hasViolation(bestAttempt({ ...inputs, assumed }));
}

function bestAttempt(inputs: Inputs): Attempt {
  const { window, past, recent, archive } = inputs;
  const first = attempt(inputs, recent, "recent");
  if (past === null || isExplained(first)) return first;
  const all = [...recallWrites(archive, first.unarchived, first.replay), ...recent];
  const hasLeases = first.replay.gaps.leases.size > 0 || first.replay.history.recorded.leases.length > 0;
  if (all.length === recent.length && !hasLeases) return first;
  const lenient = attempt(inputs, all, "lenient");
  if (!isExplained(lenient)) {
    // A later search may remove an anomaly that is not proven, and the log that is released now must then be valid.
    const hasGuessedEnd = past.leases.some(({ ends }) => ends.some(({ isGuess }) => isGuess));
    const mayRepeat = hasGuessedEnd || [...lenient.used.keys()].some(({ spent }) => spent !== undefined);
    return mayRepeat && !hasViolation(lenient) ? doubted(lenient) : lenient;
  }
  const traded = tradePlaces(all, lenient.used, lenient.replay);
  const strict = attempt(
    inputs,
    traded.filter(({ spent }) => spent === undefined),
    "strict",
  );
  if (isExplained(strict)) {
    const unarchived = traded.filter((write, at) => write !== all[at] || at >= all.length - recent.length);
    return { ...strict, unarchived: [...unarchived, ...window.newWrites] };
  }
  return doubted(lenient);
}

/** Keeps every check from passing on a log that may contain a write twice. */
function doubted(lenient: Attempt): Attempt {
  const text = "a response needs a write of unknown outcome that may have taken effect in an earlier epoch already";
  for (const check of MODEL_CHECKS) lenient.replay.doubts.set(check, { cause: "history-released", text });
  return lenient;
}

/** `recent` recalls only the leases whose grant is missing. `lenient` forgets the ends of leases that were guessed. */
function attempt(inputs: Inputs, writes: readonly UnknownWrite[], mode: "recent" | "lenient" | "strict"): Attempt {
  const { window, past, recent, archive, isLast, assumed = [], options } = inputs;
  let input = window.with(writes, assumed);
  const wanted = leasesNamedIn(input.history);
  for (const { lease, action, outcome } of mode === "recent" ? input.history.leases : [])
    if (action === "grant" && outcome.kind === "ok") wanted.delete(lease);
  const recalled = recallLeases(archive, wanted, input.history.leases, past?.leases ?? []);
  if (recalled.records.length > 0) input = window.with(writes, [...assumed, ...recalled.records]);
  const leases = mode === "lenient" ? recalled.pasts.map(withoutGuesses) : recalled.pasts;
  const continuation = { past: past && { ...past, leases }, isLast, counted: input.counted };
  const comparison = compareWithModel(input.history, options, continuation);
  return {
    ...comparison,
    used: usedWrites(comparison.replay, input.writes),
    unarchived: [...recent, ...window.newWrites],
  };
}

function withoutGuesses(lease: PastLease): PastLease {
  return { ...lease, ends: lease.ends.filter(({ isGuess }) => !isGuess) };
}

/**
 * Whether the comparison lets every check pass. A value or a delete that seems to be another client's may be an
 * archived write's.
 */
function isExplained({ replay, anomalies, isRefuted }: Comparison): boolean {
  const isHarmless = anomalies.ofWindow.every(({ isProven, isOptional }) => !isRefuted && !isProven && isOptional);
  return isHarmless && replay.sharedKeys.size === 0 && replay.otherClientsDelete() === undefined;
}
