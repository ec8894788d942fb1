/** Puts all caveats of a result on one line, and lists their details. */
import { groupBy } from "../../../base/group-by.ts";
import { type Caveat, storedCaveat } from "../../model/caveats.ts";
import { MARK } from "./indicative.ts";

/** Explains the mark in a table whose result has the line of caveats. */
export const CAVEAT_LEGEND: string = `${MARK} marks a value that has a caveat.`;

const LIST = new Intl.ListFormat("en-GB");

/** Says each effect and each of its causes once, however many runs and metrics had it. Null without caveats. */
export function caveatLine(caveats: readonly Caveat[]): string | null {
  const sentences = [...groupBy(caveats, ({ effect }) => effect)].map(([effect, alike]) => {
    const causes = new Set(alike.flatMap(({ cause }) => cause ?? []));
    return causes.size === 0 ? `${effect}.` : `${effect}, because ${LIST.format(causes)}.`;
  });
  return sentences.length === 0 ? null : `Caveat: ${sentences.join(" ")}`;
}

export function caveatDetails(caveats: readonly Caveat[]): readonly string[] {
  return [...new Set(caveats.map(({ detail }) => detail))];
}

/** A value's name, and the stored phrases that qualify it. */
interface QualifiedValue {
  readonly name: string;
  readonly phrases: readonly string[];
}

/** A caveat for each distinct phrase, which names the values that have it. */
export function valueCaveats(values: readonly QualifiedValue[]): readonly Caveat[] {
  const uses = values.flatMap(({ name, phrases }) => phrases.map((phrase) => ({ name, phrase })));
  return [...groupBy(uses, ({ phrase }) => phrase)].map(([phrase, alike]) =>
    storedCaveat(phrase, [...new Set(alike.map(({ name }) => name))]),
  );
}
