/** What a bisection forgives: evidence that is unrelated to its failure, and runs that count for neither side. */
import { type Failure, isPartOfRace } from "../../model/failure.ts";
import { plural } from "../../model/format.ts";
import { type Evidence, isFailure, isOfLogs, sourceName, withPrefix } from "../../model/outcome.ts";
import type { Threshold } from "../../model/threshold.ts";
import { mergeEvidence } from "../../policy/series.ts";
import { waive } from "../../policy/waivers.ts";
import { type Followed, isFollowedLimit } from "../trials/followed.ts";
import { selectFailure, splitName } from "../trials/selection.ts";
import type { Observation } from "./record.ts";

/**
 * Waives the evidence of a run that cannot have hidden `wanted` or, while that is null, any failure that `check`
 * allows. Checks and thresholds are independent of each other, so only the followed one's result matters.
 */
export function waiveUnrelated(
  evidence: readonly Evidence[],
  wanted: Followed | null,
  check?: string,
): readonly Evidence[] {
  const mayBeWanted = (logged: Failure): boolean => {
    if (wanted === null) return selectFailure([logged], check) !== null;
    if (logged.kind !== "crash" || wanted.kind !== "crash") return false;
    const loggedSite = logged.site ?? "";
    const wantedSite = wanted.site ?? "";
    return loggedSite === wantedSite || isPartOfRace(loggedSite, wantedSite) || isPartOfRace(wantedSite, loggedSite);
  };
  const isUnrelated = (piece: Evidence): boolean => {
    const { kind, source, failures = [] } = piece;
    // Unlike a crash, a logged failure ends nothing, so the run has gone on to show whatever it would have.
    if (kind === "crash") return isOfLogs(piece) && !failures.some(mayBeWanted);
    if (source?.type === "threshold") return !isFollowedLimit(wanted, source.name);
    if (source?.type !== "check") return false;
    if (wanted === null) return check !== undefined && !`${splitName(check).bare} `.startsWith(`${source.name} `);
    return wanted.kind !== "violation" || wanted.check !== source.name;
  };
  return evidence.map((piece) => (isUnrelated(piece) ? waive("unrelated-result", piece) : piece));
}

/** The first of these thresholds that a clean run has missed. Null if there is none, or if a run had a failure. */
export function onlyMissedAmong(
  observations: readonly Observation[],
  thresholds: readonly Threshold[],
): Threshold | null {
  const unrelated = observations
    .flatMap((observation) => (observation.kind === "clean" ? (observation.waived ?? []) : []))
    .filter(({ waived }) => waived?.by === "unrelated-result" && isFailure(waived.kind));
  const missed = unrelated.map((piece) => sourceName(piece, "threshold"));
  if (missed.includes(null) || observations.some(({ kind }) => kind === "failed")) return null;
  return thresholds.find(({ text }) => missed.includes(text)) ?? null;
}

/** What was waived in the clean runs of all builds: each kind of evidence once, in the words of its first run. */
export function waivedInCleanRuns(
  builds: readonly { readonly title: string; readonly observations: readonly Observation[] }[],
): readonly Evidence[] {
  const all = builds.flatMap(({ title, observations }) =>
    observations
      .flatMap((observation) => ("waived" in observation ? (observation.waived ?? []) : []))
      .map((piece) => withPrefix(`First on ${title}`, piece)),
  );
  return mergeEvidence(all);
}

/** One warning for the runs of a build that gave no answer, with the reason of the last; nothing if all did. */
export function discardedRuns(
  title: string,
  observations: readonly Observation[],
  isSkipped: boolean,
): readonly Evidence[] {
  const discarded = observations.filter((observation) => "reason" in observation);
  if (discarded.length === 0) return [];
  const action = isSkipped ? "Skipped" : `Discarded ${plural(discarded.length, "run")} of`;
  const details = discarded.flatMap((one) =>
    one.kind === "inconclusive" && one.run !== undefined ? `kept as ${one.run}: ${one.reason}` : [],
  );
  const doubt: Evidence = {
    subject: title,
    kind: "inconclusive",
    cause: "no-result",
    summary: `${action} ${title}: ${discarded.at(-1)?.reason}`,
    ...(details.length > 0 && { details }),
  };
  return [waive("discarded-run", doubt, discarded.length)];
}
