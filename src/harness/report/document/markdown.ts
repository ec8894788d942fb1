/** Renders a result document as Markdown, for a pull request or a job summary. */

import { qualifiedSummary } from "../text/caveats.ts";
import { trimDetails } from "./details.ts";
import { allEvidence, caveatSection, evidenceLabel, type Head, headOf, splitAtCode } from "./head.ts";
import { html } from "./html.ts";
import {
  isListing,
  type ResultDocument,
  type ResultSection,
  sectionsFor,
  styled,
  type TextBlock,
  withShortTargets,
} from "./result.ts";

const MARKS = {
  PASS: "✅",
  FAIL: "❌",
  INCONCLUSIVE: "❔",
  REPRODUCED: "🔎",
  FOUND: "🔎",
  UNANSWERED: "❔",
  KNOWN: "☑️",
  WARNING: "⚠️",
  NOTE: "ℹ️",
} as const;
/** Maximum table rows: a pull request comment should be short, and GitHub rejects one over 65,536 characters. */
const ROWS_MAX = 60;

export function resultMarkdown(result: ResultDocument): string {
  const document = withShortTargets(result);
  const { sections, command } = document;
  const head = headOf(document);
  const parts = [
    ...headMarkdown(head),
    command === undefined ? "" : `To repeat it:\n\n${codeBlock(command)}`,
    sectionsMarkdown([...sections, caveatSection(head), evidenceSection(document, head)]),
  ];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}

function headMarkdown(head: Head): readonly string[] {
  const { status, sentence, reasons, proof, measured, waivers, caveat, warnings, next, report, isNextFirst } = head;
  const sentences = measured.map((text) => `- ${lineStart(text)}`).join("\n");
  return [
    `### ${MARKS[status]} ${status}: ${plain(sentence)}`,
    ...reasons.flatMap(({ status, text, details }) => [
      text === null ? "" : `${MARKS[status]} ${plain(text)}`,
      details.length === 0 ? "" : codeBlock(trimDetails(details).join("\n")),
    ]),
    ...proof.map(blockMarkdown),
    isNextFirst ? "" : sentences,
    ...waivers.map(blockMarkdown),
    plain(caveat ?? ""),
    ...warnings.map((text) => `${MARKS.WARNING} ${plain(text)}`),
    ...next.flatMap(({ text, details = [], command }, i) => [
      `**${i === 0 ? "Next" : "Also"}:** ${withCodeSpans(text)}`,
      details.length === 0 ? "" : codeBlock(details.join("\n")),
      command === undefined ? "" : codeBlock(command),
    ]),
    isNextFirst ? sentences : "",
    report === undefined ? "" : `**Report:** ${plain(report)}`,
  ];
}

function withCodeSpans(text: string): string {
  return splitAtCode(text)
    .map((part, i) => (i % 2 === 0 ? plain(part) : `\`${part}\``))
    .join("");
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
  if (typeof block === "string" || "text" in block)
    return (isListing(block) ? codeBlock : lineStart)(styled(block).text);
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

/** A row for each piece of evidence, worst first. */
function evidenceSection(document: ResultDocument, { notes }: Head): ResultSection {
  const evidence = allEvidence(document);
  const rows = evidence
    .slice(0, ROWS_MAX)
    .map((one) => [MARKS[evidenceLabel(one)], one.subject, qualifiedSummary(one)]);
  const more = evidence.length > ROWS_MAX ? `and ${evidence.length - ROWS_MAX} more` : null;
  return { title: "Details", folded: true, blocks: [{ columns: ["", "subject", "result"], rows }, more, ...notes] };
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
