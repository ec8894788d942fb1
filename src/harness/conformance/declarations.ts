/** Compares what a target declares about its store with what the rows have shown. */
import { type ApiRow, namesOfRows, rowsNamed } from "../model/api-rows.ts";
import { classified, type Evidence } from "../model/outcome.ts";
import { DEVIATIONS, type Deviation, FORFEITS, type Profile } from "../model/store-traits.ts";
import { statusText } from "./result.ts";
import type { Row } from "./row.ts";
import { hasSymptom } from "./symptoms.ts";
import type { RowResult } from "./verdict.ts";

const LINE_MAX_CHARACTERS = 96;

/** The keys of a target file that `conformance` can fill in. */
export interface Declarations {
  readonly lacks: readonly ApiRow[];
  readonly deviations: readonly Deviation[];
}

/**
 * What the target should declare. A row that was not selected keeps its entry, and so does a deviation that was not
 * seen, since it may be rare. What `profile` excludes anyway is not added, nor is a call of a later release.
 */
export function observedDeclarations(
  declared: Declarations,
  profile: Profile,
  results: readonly RowResult[],
  rows: readonly Row[],
): Declarations {
  const isDeclared = (id: string): boolean => declared.lacks.some((row) => row === id);
  const isWorthListing = ({ id, profiles, exemption }: RowResult): boolean =>
    isDeclared(id) || (profiles.includes(profile) && exemption?.kind !== "newer-call");
  const refused = results.filter((result) => result.status === "unsupported" && isWorthListing(result));
  const unselected = declared.lacks.filter((row) => !results.some(({ id }) => id === row));
  const seen = results.flatMap((result) => {
    const { deviation, symptom } = rows.find((row) => row.id === result.id) ?? {};
    return hasSymptom(result, symptom) ? [deviation] : [];
  });
  return {
    lacks: rowsNamed([...unselected, ...refused.map(({ id }) => id)]),
    deviations: DEVIATIONS.filter((name) => declared.deviations.includes(name) || seen.includes(name)),
  };
}

/** The lines of a target file that state these declarations. Empty if the target has them already. */
export function declarationLines(declared: Declarations, observed: Declarations): readonly string[] {
  const isSame = (key: keyof Declarations): boolean =>
    declared[key].toSorted().join() === observed[key].toSorted().join();
  if (isSame("lacks") && isSame("deviations")) return [];
  const deviations = observed.deviations.map((name) => `  - ${name} # gives up ${FORFEITS[name]}`);
  return [
    ...lacksLines(namesOfRows(observed.lacks)),
    deviations.length === 0 ? "deviations: []" : "deviations:",
    ...deviations,
  ];
}

/** A list in brackets, with as many names on a line as fit. */
function lacksLines(names: readonly string[]): readonly string[] {
  const lines = ["lacks: ["];
  for (const [index, name] of names.entries()) {
    const last = lines.pop() as string;
    if (index === 0) lines.push(last + name);
    else if (last.length + name.length < LINE_MAX_CHARACTERS) lines.push(`${last}, ${name}`);
    else lines.push(`${last},`, `  ${name}`);
  }
  return [...lines.slice(0, -1), `${lines.at(-1)}]`];
}

/**
 * Plans leave out what a store lacks, so an entry that the store does not refuse would hide its bugs. No profile and no
 * previous build excuses that.
 */
export function falseLacks(
  target: string,
  lacks: readonly ApiRow[],
  results: readonly RowResult[],
): readonly Evidence[] {
  return results
    .filter(({ id, status }) => status !== "unsupported" && lacks.some((row) => row === id))
    .map(({ id, status }) => ({
      subject: `lacks ${id} on ${target}`,
      ...classified(status === "not-tested" ? "inconclusive" : "threshold", "no-result"),
      summary: `${target} lists ${id} under \`lacks\`, but that row is ${statusText(status)}: only a refused call can be lacked`,
    }));
}
