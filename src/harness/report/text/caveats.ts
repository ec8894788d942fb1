/** Puts all caveats of a result on one line, and lists their details. */
import { type Caveat, caveatOf } from "../../model/caveats.ts";
import { decideOutcome, type Evidence, leadingReason } from "../../model/outcome.ts";
import { qualifiedText, rowOf } from "../../model/qualifier-kinds.ts";
import type { Qualifier } from "../../model/qualifiers.ts";
import { MARK } from "./indicative.ts";

/** Explains the mark in a table whose result has the line of caveats. */
export const CAVEAT_LEGEND: string = `${MARK} marks a value that has a caveat.`;

const LIST = new Intl.ListFormat("en-GB");

/** Says each effect and each of its causes once, however many runs and metrics had it. Null without caveats. */
export function caveatLine(caveats: readonly Caveat[]): string | null {
  // Under a CPU limit, the run's use of all cores is the same cause in vaguer words.
  const isLimited = caveats.some(({ kind }) => kind === "cpu-limit");
  const shown = caveats.filter(({ kind }) => !isLimited || kind !== "all-cores");
  const sentences = [...Map.groupBy(shown, ({ effect }) => effect)].map(([effect, alike]) => {
    const causes = new Set(alike.flatMap(({ cause }) => cause ?? []));
    return causes.size === 0 ? `${effect}.` : `${effect}, because ${LIST.format(causes)}.`;
  });
  return sentences.length === 0 ? null : `Caveat: ${sentences.join(" ")}`;
}

export function caveatDetails(caveats: readonly Caveat[]): readonly string[] {
  return [...new Set(caveats.map(({ detail }) => detail))];
}

interface QualifiedValue {
  readonly name: string;
  readonly qualifiers?: readonly Qualifier[] | undefined;
}

/** A caveat for each distinct qualifier, which names the values that have it. */
export function valueCaveats(values: readonly QualifiedValue[]): readonly Caveat[] {
  const uses = values.flatMap(({ name, qualifiers = [] }) => qualifiers.map((qualifier) => ({ name, qualifier })));
  return [...Map.groupBy(uses, ({ qualifier }) => rowOf(qualifier).text)].flatMap(([text, alike]) => {
    const detail = `${[...new Set(alike.map(({ name }) => name))].join(", ")}: ${text}.`;
    return text === undefined || alike[0] === undefined ? [] : caveatOf(alike[0].qualifier, detail);
  });
}

/** The notes that are stored as warnings, but displayed as caveats. */
export function noteCaveats(notes: readonly Evidence[]): readonly Caveat[] {
  return notes.flatMap(({ qualifiers = [], summary }) =>
    qualifiers.flatMap((one) => (rowOf(one).shownAs === "caveat" ? caveatOf(one, summary) : [])),
  );
}

/** The summary with its qualifiers, for where no line of caveats follows. */
export function qualifiedSummary(evidence: Evidence): string {
  return qualifiedText(evidence.summary, evidence.qualifiers);
}

/** Like `qualifiedSummary`, for a headline. It gets the qualifiers of the leading reason among `evidence`. */
export function qualifiedHeadline(result: { readonly headline: string }, evidence: readonly Evidence[] = []): string {
  return qualifiedText(result.headline, leadingReason(decideOutcome([], evidence))?.qualifiers);
}
