/** The head of a conformance result: the targets that differ from etcd, the worst such rows, and what to do next. */
import { plural } from "../model/format.ts";
import { type Evidence, harmOf, headlineOf, type Outcome, sourceName } from "../model/outcome.ts";
import type { NextStep, ResultDocument } from "../report/document/result.ts";
import { answerSubject, type ConformanceResult, differentialsOf } from "./conformance.ts";
import { changesOf, changeText, DIFFERENTIAL_CHECK, differentialText, lastDetails } from "./differential/evidence.ts";
import { rowsByHarm } from "./harm.ts";
import { countsText } from "./matrix.ts";
import { stateOf, statusText } from "./result.ts";
import { detailOf, failedRows, hintsOf, isHarmless } from "./verdict.ts";

const ROWS_MAX = 3;

export function conformanceHead(
  result: ConformanceResult,
): Pick<ResultDocument, "headline" | "proof" | "next" | "evidence"> {
  const { outcome, targets } = result;
  if (outcome.status === "PASS") return headOfPass(result);
  const crash = outcome.reasons.find(({ kind, difference }) => kind === "crash" && difference !== undefined);
  if (crash !== undefined && harmOf(outcome.reasons[0] as Evidence) !== "data") return headOfCrash(outcome, crash);
  if (outcome.reasons[0] !== undefined && isDifference(outcome.reasons[0])) return headOfDifferences(result);
  const failing = targets.filter((target) => failedRows(target).length > 0);
  if (failing.length === 0 || outcome.reasons[0]?.source?.type !== "row")
    return { headline: headlineOf(outcome, ""), ...nextSteps(result) };
  const rows = rowsByHarm(failing.flatMap((one) => failedRows(one).map((row) => ({ ...row, target: one.target }))));
  const lines = rows.slice(0, ROWS_MAX).map((row) => {
    const what = `"${row.title}" (${row.id}) is ${statusText(stateOf(row))} on ${row.target}: ${detailOf(row)}`;
    return [what, ...hintsOf(row)].join(". ");
  });
  const worst = rows.length > 1 ? [`the most harmful is ${rows[0]?.id}`] : [];
  const counts = failing.map(
    (one) => `${one.target} differs from etcd in ${failedRows(one).length} of ${plural(one.rows.length, "row")}`,
  );
  const hidden = rows.length - ROWS_MAX;
  return {
    headline: [...counts, ...worst].join("; "),
    proof: [...lines, hidden > 0 ? `The report has ${plural(hidden, "more row")}.` : null],
    next: [
      { text: "Compare the expected and the actual response in the report. After a fix, test that row with `--only`." },
    ],
    evidence: [
      ...outcome.reasons.filter((evidence) => evidence.source?.type !== "row" && !isDifference(evidence)),
      ...targetWarnings(outcome),
    ],
  };
}

/** The warnings about a target as a whole, and those of the differential test. The rows have a section of their own. */
function targetWarnings({ notes }: Outcome): readonly Evidence[] {
  return notes.filter(
    ({ kind, source, waived }) => kind === "warning" && source?.type !== "row" && waived === undefined,
  );
}

function headOfCrash(outcome: Outcome, crash: Evidence): ReturnType<typeof conformanceHead> {
  const others = outcome.reasons.filter((evidence) => evidence !== crash);
  return {
    headline: headlineOf({ ...outcome, reasons: [crash, ...others] }, ""),
    proof: [{ text: lastDetails(crash.details ?? []).join("\n"), style: "code" }],
    next: [{ text: "Read the end of the crashed member's log. The report has the requests that led to the crash." }],
    evidence: [...others.filter((evidence) => !isDifference(evidence)), ...targetWarnings(outcome)],
  };
}

function isDifference(evidence: Evidence): boolean {
  return sourceName(evidence, "check") === DIFFERENTIAL_CHECK && evidence.kind === "violation";
}

function headOfDifferences({ outcome, targets }: ConformanceResult): ReturnType<typeof conformanceHead> {
  const changed = targets
    .flatMap(differentialsOf)
    .map((one) => ({ ...one, differences: changesOf(one) }))
    .filter(({ isSameStore, differences }) => isSameStore && differences.length > 0);
  const counts = changed.map(
    ({ target, against, differences }) =>
      `${target} responds differently from ${against} in ${plural(new Set(differences.map(({ rule }) => rule)).size, "field")}`,
  );
  return {
    headline: counts.join("; "),
    proof: changed.flatMap(({ differences }) => differences.map(changeText)).slice(0, ROWS_MAX),
    next: [
      {
        text: "The report has the requests that show each difference. Accept an intended one under a suite's `known`.",
      },
    ],
    evidence: [...outcome.reasons.filter((evidence) => !isDifference(evidence)), ...targetWarnings(outcome)],
  };
}

function headOfPass({ outcome, targets }: ConformanceResult): ReturnType<typeof conformanceHead> {
  const profiles = [...new Set(targets.map(({ profile }) => profile))].join(" or ");
  const unchanged = outcome.notes.filter(({ waived }) => waived?.by === "unchanged-row").length;
  const known = outcome.notes.filter(({ kind }) => kind === "known").length - unchanged;
  const harmless = targets.flatMap(({ profile, rows }) => (profile === "kubernetes" ? rows.filter(isHarmless) : []));
  const exceptions = [
    ...(known === 0 ? [] : [`${known} known or declared`]),
    ...(unchanged === 0 ? [] : [`${unchanged} that the previous build does not pass either`]),
    ...(harmless.length === 0 ? [] : [plural(harmless.length, "harmless difference")]),
  ];
  const apart = exceptions.length === 0 ? "" : `, apart from ${exceptions.join(" and ")}`;
  const untested = new Set(
    targets.flatMap(({ profile, verdicts }) => verdicts.find((verdict) => verdict.profile === profile)?.untested ?? []),
  );
  const isPartial = untested.size > 0;
  const unknown = isPartial ? `, but ${plural(untested.size, "row was", "rows were")} not tested` : "";
  return {
    headline: `All selected rows of the profile ${profiles} are supported${apart}${unknown}`,
    proof: targets.map(
      (one) => `${one.target}: ${[countsText(one), ...differentialsOf(one).map(differentialText)].join(". ")}.`,
    ),
    next: isPartial ? [{ text: "Run all rows before you call the store compatible." }] : [],
    evidence: targetWarnings(outcome),
  };
}

function nextSteps({ outcome, targets }: ConformanceResult): { readonly next?: readonly NextStep[] } {
  const [reason] = outcome.reasons;
  if (reason?.kind === "threshold" && targets.some(({ target }) => reason.subject === answerSubject(target)))
    return { next: [{ text: "Use a build that passes these rows. To accept them instead, leave out `--profile`." }] };
  if (reason?.source?.type !== "row") return {};
  return { next: [{ text: "Remove what kept these rows from being tested, and run them again with `--only`." }] };
}
