/** The terminal output of `faultline conformance`. */
import { tagsOf } from "../../harness/conformance/catalogue.ts";
import type { TargetConformance } from "../../harness/conformance/conformance.ts";
import { cellText, countsText, isForKubernetes, linesOf } from "../../harness/conformance/matrix.ts";
import type { Row } from "../../harness/conformance/row.ts";
import { noteOf, type RowResult } from "../../harness/conformance/verdict.ts";
import { paint } from "../shared/table.ts";

const COLOURS = { supported: "green", unsupported: "yellow", wrong: "red", "not-tested": null } as const;
const ANSWER_COLOURS = { yes: "green", no: "red", unknown: "yellow" } as const;

function widest(texts: readonly string[]): number {
  return texts.reduce((most, { length }) => Math.max(most, length), 0);
}

function cell(result: RowResult, width: number): string {
  const [text, colour] = [cellText(result), COLOURS[result.status]];
  return (colour === null ? text : paint(text, colour)) + " ".repeat(width - text.length);
}

/** A line for each row, with a column for each target. With one target, the line also says why a row is as it is. */
function tableLines(targets: readonly TargetConformance[]): readonly string[] {
  const lines = linesOf(targets);
  const idWidth = widest(lines.map(([{ id }]) => id));
  const widths = targets.map(({ target, rows }) => widest([targets.length > 1 ? target : "", ...rows.map(cellText)]));
  const head = ["".padEnd(idWidth + 2), ...targets.map(({ target }, i) => target.padEnd(widths[i] as number))];
  const body = lines.map((line) => [
    `${isForKubernetes(line) ? "*" : " "} ${line[0].id.padEnd(idWidth)}`,
    ...line.map((result, i) => cell(result, widths[i] as number)),
    targets.length > 1 ? "" : line[0].status === "supported" ? line[0].title : noteOf(line[0]),
  ]);
  return [...(targets.length > 1 ? [head] : []), ...body].map((cells) => cells.join("  ").trimEnd());
}

/** The request and both responses of each wrong row. */
function wrongLines({ target, rows }: TargetConformance): readonly string[] {
  return rows.flatMap((row) => {
    const last = row.exchanges.at(-1);
    if (row.status !== "wrong" || last === undefined) return [];
    return [
      `${paint("wrong", "red")}  ${row.id} on ${target}: ${row.title}`,
      `  ${noteOf(row)}`,
      ...(["request", "expected", "actual"] as const).map(
        (part) => `  ${part.padEnd(8)}  ${JSON.stringify(last[part])}`,
      ),
      "",
    ];
  });
}

/** The table, the wrong rows, and last the verdicts, which a terminal then still shows. */
export function conformanceLines(targets: readonly TargetConformance[]): readonly string[] {
  if (targets.length === 0) return [];
  const verdicts = targets.flatMap((one) => [
    `${paint(one.target, "bold")} (${one.description}): ${countsText(one)}`,
    ...one.verdicts.map(({ answer, summary }) => `  ${paint(summary, ANSWER_COLOURS[answer])}`),
  ]);
  return [...tableLines(targets), "* Kubernetes depends on it", "", ...targets.flatMap(wrongLines), ...verdicts, ""];
}

/** The rows as `--list` prints them. */
export function listText(rows: readonly Row[]): string {
  const width = widest(rows.map(({ id }) => id));
  const tags = (row: Row): string => (tagsOf(row).length === 0 ? "" : ` [${tagsOf(row).join(", ")}]`);
  return rows.map((row) => `${row.id.padEnd(width)}  ${row.title}${tags(row)}`).join("\n");
}
