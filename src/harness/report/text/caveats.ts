/** Puts all caveats of a result on one line, and lists their details. */
import { groupBy } from "../../../base/group-by.ts";
import type { Caveat } from "../../model/caveats.ts";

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
