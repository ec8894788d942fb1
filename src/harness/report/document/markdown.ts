/** Renders a result document as Markdown, for a pull request or a job summary. */

import { type Evidence, evidenceOf, type Outcome, statusOf } from "../../model/outcome.ts";
import { itemized, policyLines } from "../text/policy.ts";
import { besideStatus } from "../text/status.ts";
import { trimDetails } from "./details.ts";
import { html } from "./html.ts";
import {
  type ResultDocument,
  type ResultSection,
  sectionsFor,
  styled,
  type TextBlock,
  withShortTargets,
} from "./result.ts";

const MARKS = { PASS: "✅", FAIL: "❌", INCONCLUSIVE: "❔" } as const;
/** Maximum table rows: a pull request comment should be short, and GitHub rejects one over 65,536 characters. */
const ROWS_MAX = 60;
const EXPLAINED_MAX = 3;

export function resultMarkdown(document: ResultDocument): string {
  const { headline, outcome, sections, command } = withShortTargets(document);
  const parts = [
    markdownOf(headline, outcome),
    sectionsMarkdown(sections),
    command === undefined ? "" : codeBlock(command),
  ];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}

export function sectionsMarkdown(sections: readonly ResultSection[]): string {
  return sectionsFor("markdown", sections)
    .map(({ title, folded, blocks }) => {
      const body = blocks.map(blockMarkdown).join("\n\n");
      if (title === undefined) return body;
      // Within an HTML element, backslashes escape nothing.
      if (folded) return `<details>${html`<summary>${unmentioned(title)}</summary>`.markup}\n\n${body}\n\n</details>`;
      return `#### ${plain(title)}\n\n${body}`;
    })
    .join("\n\n");
}

function blockMarkdown(block: TextBlock): string {
  if (typeof block === "string" || "text" in block) return lineStart(styled(block).text);
  if ("facts" in block)
    return block.facts.map(([name, value]) => `- ${lineStart(`${name}: ${styled(value).text}`)}`).join("\n");
  return table(
    block.columns.map((column) => (typeof column === "string" ? column : column.title)),
    block.rows.map((row) => row.map((cell) => styled(cell).text)),
  );
}

/** `plain` for the start of a line, where a dash, a plus sign or a number with a full stop would begin a list. */
function lineStart(text: string): string {
  return plain(text).replace(/^( ?\d*)([-+.)])(?=[ -]|$)/, "$1\\$2");
}

/** Status and headline, a row for each piece of evidence (worst first), and the details of the first reasons. */
export function markdownOf(headline: string, outcome: Outcome): string {
  const evidence = itemized(evidenceOf(outcome));
  const rows = evidence.slice(0, ROWS_MAX).map((one) => [markOf(one), one.subject, one.summary]);
  const explained = outcome.reasons.filter(({ details = [] }) => details.length > 0).slice(0, EXPLAINED_MAX);
  return [
    `### ${MARKS[outcome.status]} ${outcome.status}: ${plain(besideStatus(outcome.status, headline))}`,
    table(["", "subject", "result"], rows),
    ...(evidence.length > ROWS_MAX ? [`and ${evidence.length - ROWS_MAX} more`] : []),
    ...policyLines(outcome),
    ...explained.map(
      ({ subject, details = [] }) => `${plain(subject)}:\n\n${codeBlock(trimDetails(details).join("\n"))}`,
    ),
  ].join("\n\n");
}

function markOf({ kind }: Evidence): string {
  if (kind === "known") return "☑️";
  return kind === "warning" ? "⚠️" : MARKS[statusOf(kind)];
}

/** A table whose cells are plain text. */
function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(plain).join(" | ")} |`;
  return [line(head), line(head.map(() => "---")), ...rows.map(line)].join("\n");
}

/** A fenced block that no backticks in `text` can close. */
export function codeBlock(text: string): string {
  const longest = (text.match(/`+/g) ?? []).reduce((max, run) => Math.max(max, run.length), 2);
  const fence = "`".repeat(longest + 1);
  return `${fence}\n${text}\n${fence}`;
}

/** Escapes untrusted text as one line without markup. */
export function plain(text: string): string {
  return unmentioned(text.replaceAll(/[\\`*_[\]<>|#~&$]/g, (character) => `\\${character}`));
}

/**
 * The text on one line, without mentions. A backslash does not prevent a mention, so a zero-width space follows each
 * `@` that could start one (the one in `etcd@3.7.3` cannot).
 */
function unmentioned(text: string): string {
  return text.replaceAll(/\s+/g, " ").replaceAll(/(?<![A-Za-z0-9])@/g, "@\u200b");
}
