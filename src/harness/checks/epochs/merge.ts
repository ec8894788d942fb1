/**
 * Merges the results of a run's epochs into one of bounded size.
 *
 * A violation stays, and so does a doubt that may hide one. Missing evidence is decided by the last epoch, from the
 * counts of the whole run.
 */
import type { DoubtCause } from "../../model/doubts.ts";
import {
  byClassAndMember,
  type Checked,
  type CheckResult,
  type Finding,
  type StalenessSummary,
} from "../../model/verdict.ts";
import { CHECK_KINDS } from "../catalogue.ts";
import { Findings, foremostOf, increase, mergeKey } from "../findings.ts";
import { mergeTolerated } from "../tolerated.ts";
import { worstOf } from "../verdict.ts";

/** The doubts that a later epoch can dispel. Any other means that a violation may have been missed for good. */
const MISSING_EVIDENCE: readonly (DoubtCause | undefined)[] = ["nothing-to-check", "missing-data"];

/**
 * Adds the next epoch to the `merged` ones, or to null. Findings, tolerated deviations and staleness are an epoch's
 * own, and add up. All else describes the run so far, and is taken from `next`.
 */
export function mergeEpochs(merged: Checked | null, next: Checked): Checked {
  const results = Map.groupBy([...(merged?.checks ?? []), ...next.checks], ({ check }) => check);
  // The window `during` lasts until the last heal, so another fault adds to it what was `after` so far.
  const hadFault = merged?.afterStartNs !== next.afterStartNs;
  const staleness = (merged?.staleness ?? []).map(
    (row): StalenessSummary => (hadFault && row.window === "after" ? { ...row, window: "during" } : row),
  );
  return {
    checks: [...results.values()].map((own) => own.reduce(mergeResults)),
    silentPhases: next.silentPhases,
    staleness: mergeStaleness([...staleness, ...next.staleness]),
    afterStartNs: next.afterStartNs,
    stretchStaleness: mergeStaleness([...(merged?.stretchStaleness ?? []), ...next.stretchStaleness]),
    sideStaleness: mergeStaleness([...(merged?.sideStaleness ?? []), ...(next.sideStaleness ?? [])]),
    hasSerializableReads: merged?.hasSerializableReads === true || next.hasSerializableReads,
    readsVerdict: worstOf([merged?.readsVerdict ?? "valid", next.readsVerdict]),
    liveness: next.liveness,
  };
}

function mergeResults(earlier: CheckResult, later: CheckResult): CheckResult {
  const { verdict, cause, summary } = severityOf(earlier) > severityOf(later) ? earlier : later;
  const { cause: _cause, doubt: _doubt, unlisted: _unlisted, ...newest } = later;
  const warnings = later.warnings ?? earlier.warnings;
  const doubt = verdict === "invalid" ? doubtOfBoth(earlier, later) : undefined;
  return {
    ...newest,
    verdict,
    ...(cause === undefined ? {} : { cause }),
    ...(doubt && { doubt }),
    summary,
    ...mergeFindings(earlier, later),
    ...(warnings === undefined ? {} : { warnings }),
    ...mergeTolerated([...(earlier.tolerated ?? []), ...(later.tolerated ?? [])]),
    tookMs: earlier.tookMs + later.tookMs,
  };
}

/** Why the merged result would be inconclusive without its findings. */
function doubtOfBoth(earlier: CheckResult, later: CheckResult): CheckResult["doubt"] {
  const doubtOf = ({ doubt, cause, summary }: CheckResult): CheckResult["doubt"] =>
    cause === undefined ? doubt : { cause, text: summary };
  const first = doubtOf(earlier);
  return first === undefined || MISSING_EVIDENCE.includes(first.cause) ? doubtOf(later) : first;
}

function severityOf({ verdict, cause }: CheckResult): number {
  if (verdict === "invalid") return 3;
  // No waiver covers a check that threw, so no other doubt may replace that one.
  if (cause === "check-threw") return 2;
  return verdict === "unknown" && !MISSING_EVIDENCE.includes(cause) ? 1 : 0;
}

/** The findings of one class become one, as within an epoch. */
function mergeFindings(
  earlier: CheckResult,
  later: CheckResult,
): Pick<CheckResult, "findings" | "findingsTotal" | "unlisted" | "rules"> {
  const listed = [...earlier.findings];
  let findingsTotal = earlier.findingsTotal + later.findingsTotal;
  for (const finding of later.findings) {
    const index = earlier.findings.findIndex(
      (other) => other.class !== undefined && mergeKey(other) === mergeKey(finding),
    );
    if (index === -1) listed.push(finding);
    else {
      listed[index] = addOccurrences(listed[index] as Finding, finding);
      findingsTotal--;
    }
  }
  const all = new Findings();
  for (const finding of listed) all.addFinding(finding);
  for (const kind of [...later.findings, ...(earlier.unlisted ?? []), ...(later.unlisted ?? [])]) all.addKind(kind);
  const known = CHECK_KINDS.find(({ name }) => name === later.check)?.rules ?? [];
  const rules = known.filter((rule) => earlier.rules?.includes(rule) || later.rules?.includes(rule));
  const { findings, unlisted } = all.result({ name: later.check, rules }, 0, "valid", "");
  return {
    findings,
    findingsTotal,
    ...(unlisted === undefined ? {} : { unlisted }),
    ...(rules.length === 0 ? {} : { rules }),
  };
}

function addOccurrences(earlier: Finding, later: Finding): Finding {
  const sum = (field: "byMember" | "byFault"): Record<string, number> => {
    const counts = new Map(Object.entries(earlier[field] ?? {}));
    for (const [name, times] of Object.entries(later[field] ?? {})) increase(counts, name, times);
    return Object.fromEntries(counts);
  };
  const [first = earlier] = foremostOf([earlier, later]);
  const gaps = (earlier.gaps ?? 0) + (later.gaps ?? 0);
  const related = (earlier.related ?? 0) + (later.related ?? 0);
  return {
    ...first,
    ...(gaps > 0 && { gaps }),
    ...(related > 0 && { related }),
    count: (earlier.count ?? 1) + (later.count ?? 1),
    byMember: sum("byMember"),
    byFault: sum("byFault"),
  };
}

/** One row for each name, class, member and side, however often the name recurs. */
function mergeStaleness<Name extends string>(rows: readonly StalenessSummary<Name>[]): StalenessSummary<Name>[] {
  const add = (a: StalenessSummary<Name>, b: StalenessSummary<Name>): StalenessSummary<Name> => ({
    ...a,
    reads: a.reads + b.reads,
    stale: a.stale + b.stale,
    worstNs: Math.max(a.worstNs, b.worstNs),
    worstRevisions: Math.max(a.worstRevisions, b.worstRevisions),
    outdated: (a.outdated ?? 0) + (b.outdated ?? 0),
    worstAgeNs: Math.max(a.worstAgeNs ?? 0, b.worstAgeNs ?? 0),
  });
  return [...Map.groupBy(rows, ({ window }) => window).values()].flatMap((ofWindow) =>
    [...Map.groupBy(ofWindow, (row) => `${row.class} ${row.member} ${row.side}`).values()]
      .map((own) => own.reduce(add))
      .sort(byClassAndMember),
  );
}
