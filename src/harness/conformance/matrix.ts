/** The table with a line for each row and a column for each target, which every output shares. */

import { namesOfRows, rowsNamed } from "../model/api-rows.ts";
import { formatCount, plural } from "../model/format.ts";
import type { ResultSection, Text } from "../report/document/result.ts";
import { ROWS_WITH_GATEWAY } from "./catalogue.ts";
import type { TargetConformance } from "./conformance.ts";
import { declarationLines } from "./declarations.ts";
import { isGatewayRow } from "./gateway.ts";
import { ROW_STATES, stateOf, statusText } from "./result.ts";
import { noteOf, type RowResult } from "./verdict.ts";

const EXEMPTION_TEXTS = {
  "known-bug": "known bug",
  "newer-call": "later release",
  lack: "declared",
  optional: "optional",
  deviation: "declared",
  "previous-build": "as before",
} as const;

const STYLES = {
  supported: "good",
  unsupported: "warning",
  wrong: "bad",
  hanging: "bad",
  crashing: "bad",
  "not-tested": "soft",
} as const;
const ANSWER_STYLES = { yes: "good", no: "bad", unknown: "warning" } as const;

/** The wrong rows whose exchange Markdown shows too. A pull request comment should be short. */
const MARKDOWN_ROWS_MAX = 3;

export const NOT_APPLICABLE = "not applicable";

interface Line {
  /** The first of `results` that is present. */
  readonly row: RowResult;
  /** In the order of the targets. Undefined where the row does not apply. */
  readonly results: readonly (RowResult | undefined)[];
}

/** A line for each row that applies to some target. */
export function linesOf(targets: readonly TargetConformance[]): readonly Line[] {
  return ROWS_WITH_GATEWAY.flatMap(({ id }) => {
    const results = targets.map(({ rows }) => rows.find((row) => row.id === id));
    const row = results.find((result) => result !== undefined);
    return row === undefined ? [] : { row, results };
  });
}

/** A line for each reason for which rows were left out. */
export function inapplicableLines({ inapplicable = [] }: TargetConformance): readonly string[] {
  return [...Map.groupBy(inapplicable, ({ reason }) => reason)].map(([reason, rows]) => {
    const names = rows.every(isGatewayRow)
      ? [`${plural(rows.length, "row")} of gateway`]
      : namesOfRows(rowsNamed(rows.map(({ id }) => id)));
    return `${NOT_APPLICABLE}, because ${reason}: ${names.join(", ")}`;
  });
}

/** "supported", or "wrong (known bug)". */
export function cellText(result: RowResult): string {
  const { exemption } = result;
  const status = stateOf(result);
  return exemption === undefined ? statusText(status) : `${statusText(status)} (${EXEMPTION_TEXTS[exemption.kind]})`;
}

export function isForKubernetes(results: Line["results"]): boolean {
  return results.some((result) => result?.profiles.includes("kubernetes"));
}

/** "120 supported, 2 wrong". */
export function countsText({ rows }: TargetConformance): string {
  if (rows.length === 0) return "no rows";
  return ROW_STATES.flatMap((status) => {
    const { length } = rows.filter((row) => stateOf(row) === status);
    return length === 0 ? [] : `${formatCount(length)} ${statusText(status)}`;
  }).join(", ");
}

/** The table, the wrong rows, what to declare, and last the verdicts, which a terminal then still shows. */
export function matrixSections(targets: readonly TargetConformance[]): readonly ResultSection[] {
  const cell = (result: RowResult): Text => ({
    text: stateOf(result) === "supported" ? "✓" : cellText(result),
    style: STYLES[stateOf(result)],
  });
  // With one target, there is room to say why a row is as it is.
  const notes = ({ row }: Line): readonly string[] =>
    targets.length > 1 ? [] : [stateOf(row) === "supported" ? row.title : noteOf(row)];
  const titles = ["row", "Kubernetes", ...targets.map(({ target }) => target), ...(targets.length > 1 ? [] : [""])];
  const columns = titles.map((title) => ({ title, kind: "name" }) as const);
  const cellsOf = (line: Line): readonly Text[] => [
    line.row.id,
    isForKubernetes(line.results) ? "yes" : "",
    ...line.results.map((result): Text => (result ? cell(result) : { text: NOT_APPLICABLE, style: "soft" })),
    ...notes(line),
  ];
  const lines = linesOf(targets);
  const unusual = lines.filter(({ results }) => results.some((result) => result && stateOf(result) !== "supported"));
  const only = ["terminal", "markdown"] as const;
  return [
    { only, verbose: true, blocks: [{ columns, rows: lines.map(cellsOf) }] },
    { only: ["terminal"], verbose: false, blocks: [{ columns, rows: unusual.map(cellsOf) }] },
    ...targets
      .flatMap(wrongRows)
      .map((section, i) => (i < MARKDOWN_ROWS_MAX ? { ...section, only, folded: true } : section)),
    ...targets.flatMap((one) => declarationSection(one, only)),
    ...targets.map((one) => ({
      only,
      title: `${one.target} (${one.description}): ${countsText(one)}`,
      blocks: [
        ...inapplicableLines(one).map((text) => ({ text, style: "soft" as const })),
        ...one.verdicts.map(({ answer, summary }) => ({ text: summary, style: ANSWER_STYLES[answer] })),
      ],
    })),
  ];
}

/** What to paste into the target file, if the rows have shown something that it does not say. */
export function declarationSection(
  one: TargetConformance,
  only: NonNullable<ResultSection["only"]>,
): readonly ResultSection[] {
  const { lacks = [], deviations, observed } = one;
  const lines = observed === undefined ? [] : declarationLines({ lacks, deviations }, observed);
  if (lines.length === 0) return [];
  const title = `For the target file of ${one.target}, if these differences are by design`;
  return [{ only, title, blocks: [{ text: lines.join("\n"), style: "code" }] }];
}

/** The request and both responses of each wrong row. */
function wrongRows({ target, rows }: TargetConformance): readonly ResultSection[] {
  return rows.flatMap((row): ResultSection[] => {
    const last = row.exchanges.at(-1);
    if (row.status !== "wrong" || last === undefined) return [];
    const facts = (["request", "expected", "actual"] as const).map(
      (part) => [part, JSON.stringify(last[part])] as const,
    );
    const title = `wrong  ${row.id} on ${target}: ${row.title}`;
    return [{ only: ["terminal"], verbose: true, title, blocks: [{ text: noteOf(row), style: "bad" }, { facts }] }];
  });
}
