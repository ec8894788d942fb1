/** The table with a line for each row and a column for each target, which every output shares. */

import { formatCount } from "../model/format.ts";
import type { ResultSection, Text } from "../report/document/result.ts";
import type { TargetConformance } from "./conformance.ts";
import { declarationLines } from "./declarations.ts";
import { ROW_STATUSES, statusText } from "./result.ts";
import { noteOf, type RowResult } from "./verdict.ts";

const EXEMPTION_TEXTS = {
  "known-bug": "known bug",
  "newer-call": "later release",
  lack: "declared",
  deviation: "declared",
  "previous-build": "as before",
} as const;

const STYLES = { supported: "good", unsupported: "warning", wrong: "bad", "not-tested": "soft" } as const;
const ANSWER_STYLES = { yes: "good", no: "bad", unknown: "warning" } as const;

/** The wrong rows whose exchange Markdown shows too. A pull request comment should be short. */
const MARKDOWN_ROWS_MAX = 3;

/** One row's results, in the order of the targets. Never empty. */
type Line = readonly [RowResult, ...RowResult[]];

/** Every target has the same rows in the same order. */
export function linesOf(targets: readonly TargetConformance[]): readonly Line[] {
  const [first, ...others] = targets;
  return (first?.rows ?? []).map((row, i) => [row, ...others.map(({ rows }) => rows[i] as RowResult)]);
}

/** "supported", or "wrong (known bug)". */
export function cellText({ status, exemption }: RowResult): string {
  return exemption === undefined ? statusText(status) : `${statusText(status)} (${EXEMPTION_TEXTS[exemption.kind]})`;
}

export function isForKubernetes(line: readonly RowResult[]): boolean {
  return line.some(({ profiles }) => profiles.includes("kubernetes"));
}

/** "120 supported, 2 wrong". */
export function countsText({ rows }: TargetConformance): string {
  return ROW_STATUSES.flatMap((status) => {
    const { length } = rows.filter((row) => row.status === status);
    return length === 0 ? [] : `${formatCount(length)} ${statusText(status)}`;
  }).join(", ");
}

/** The table, the wrong rows, what to declare, and last the verdicts, which a terminal then still shows. */
export function matrixSections(targets: readonly TargetConformance[]): readonly ResultSection[] {
  const cell = (result: RowResult): Text => ({
    text: result.status === "supported" ? "✓" : cellText(result),
    style: STYLES[result.status],
  });
  // With one target, there is room to say why a row is as it is.
  const notes = ([row]: Line): readonly string[] =>
    targets.length > 1 ? [] : [row.status === "supported" ? row.title : noteOf(row)];
  const titles = ["row", "Kubernetes", ...targets.map(({ target }) => target), ...(targets.length > 1 ? [] : [""])];
  const columns = titles.map((title) => ({ title, kind: "name" }) as const);
  const cellsOf = (line: Line): readonly Text[] => [
    line[0].id,
    isForKubernetes(line) ? "yes" : "",
    ...line.map(cell),
    ...notes(line),
  ];
  const lines = linesOf(targets);
  const unusual = lines.filter((line) => line.some(({ status }) => status !== "supported"));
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
      blocks: one.verdicts.map(({ answer, summary }) => ({ text: summary, style: ANSWER_STYLES[answer] })),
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
