/** Renders a result document for the terminal. */

import { type Evidence, type Outcome, type Status, statusOf } from "../../harness/model/outcome.ts";
import {
  type Fact,
  listedEvidence,
  type ResultDocument,
  sectionsFor,
  styled,
  type Text,
  type TextBlock,
  withShortTargets,
} from "../../harness/report/document/result.ts";
import { policyLines } from "../../harness/report/text/policy.ts";
import { besideStatus } from "../../harness/report/text/status.ts";
import { formatTable, paint } from "./table.ts";

const COLOURS = { PASS: "green", FAIL: "red", INCONCLUSIVE: "yellow" } as const satisfies Record<Status, string>;

const STYLE_COLOURS = { good: "green", bad: "red", warning: "yellow", soft: null, code: null } as const;
/** The least width of a fact's name with its padding. Scripts match the line "report   PATH". */
const NAME_WIDTH_MIN = 9;

/** The headline with its evidence, the sections, and the footer, with an empty line between them. */
export function terminalText(result: ResultDocument): string {
  const document = withShortTargets(result);
  const { outcome, headline, sections, report, command, terminal = {} } = document;
  if (terminal.text !== undefined) return terminal.text;
  const evidence = listedEvidence(document);
  const head = [
    statusLine(outcome, terminal.label === undefined ? headline : `${terminal.label}: ${headline}`),
    ...evidenceLines(evidence).flatMap((line, i) => [line, ...detailLines(evidence[i] as Evidence, evidence[i + 1])]),
    ...policyLines(outcome).map((line) => `  ${line}`),
  ];
  const body = sectionsFor("terminal", sections).map(({ title, blocks }) => [
    ...(title === undefined ? [] : [paint(oneLine(title), "bold")]),
    ...blocks.flatMap(blockLines),
  ]);
  const footer = factLines([
    ...(report === undefined ? [] : [["report", report] as const]),
    ...(terminal.footer ?? []),
    ...(command === undefined ? [] : [["repeat", command] as const]),
  ]);
  return [...(terminal.headlineLast ? [...body, head] : [head, ...body]), footer]
    .flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n")))
    .join("\n\n");
}

/** Consecutive warnings that have the same command show it once, after the last of them. */
function detailLines({ kind, details = [] }: Evidence, next: Evidence | undefined): readonly string[] {
  if (kind === "pass" || kind === "known") return [];
  const following = kind === "warning" && next?.kind === "warning" ? (next.details ?? []) : [];
  return details
    .filter((detail) => !(detail.startsWith("repeat: ") && following.includes(detail)))
    .map((detail) => `    ${detail}`);
}

export function blockLines(block: TextBlock): readonly string[] {
  if (typeof block === "string" || "text" in block) return [painted(block)];
  if ("facts" in block) return factLines(block.facts).map((line) => `  ${oneLine(line)}`);
  const columns = block.columns.map((column) => (typeof column === "string" ? { title: column } : column));
  const rows = [columns.map(({ title }) => title), ...block.rows.map((row) => row.map(painted))].map((row) =>
    row.map(oneLine),
  );
  return [formatTable(rows, (i) => i === 0 || columns[i]?.kind !== undefined)];
}

/** A line break or a tab in a user's text would break a table, or pass for a line of ours. */
function oneLine(text: string): string {
  return text.replaceAll(/[\n\t]/g, " ");
}

function factLines(facts: readonly Fact[]): readonly string[] {
  const width = Math.max(NAME_WIDTH_MIN, ...facts.map(([name]) => name.length + 2));
  return facts.map(([name, value]) => name.padEnd(width) + painted(value));
}

function painted(given: Text): string {
  const { text, style = "soft" } = styled(given);
  const colour = STYLE_COLOURS[style];
  return colour === null ? text : paint(text, colour);
}

/** Returns the first line of a result, such as "FAIL  n2 crashed". */
export function statusLine({ status }: Outcome, headline: string): string {
  return `${paint(status, COLOURS[status])}  ${besideStatus(status, headline)}`;
}

/** An indented line for each piece of evidence: its status, subject and summary. */
export function evidenceLines(evidence: readonly Evidence[]): string[] {
  const rows = evidence.map(({ subject, source, kind, summary }) => {
    const isNote = kind === "known" || kind === "warning";
    const name = source !== undefined && "name" in source ? source.name : subject;
    // A passed check's line always starts with the check's name. Other lines start with their subject only if the
    // summary does not mention it.
    const hasPrefix = (kind === "pass" && source?.type === "check") || !mentions(summary, name);
    return {
      word: isNote ? kind.toUpperCase() : statusOf(kind),
      colour: isNote ? "yellow" : COLOURS[statusOf(kind)],
      text: besideStatus(statusOf(kind), hasPrefix ? `${name}: ${summary}` : summary),
    } as const;
  });
  const width = rows.reduce((most, { word }) => Math.max(most, word.length), 0);
  return rows.map(({ word, colour, text }) => `  ${paint(word.padEnd(width), colour)}  ${text}`);
}

/** Whether `summary` contains `name` at the end of a word: "1 watcher" does not mention the check "watch". */
function mentions(summary: string, name: string): boolean {
  const [, ...following] = summary.toLowerCase().split(name.toLowerCase());
  return following.some((text) => !/^[a-z]/.test(text));
}
