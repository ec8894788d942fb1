/** An outcome as Markdown, for a pull request or a job summary. */
import { type Evidence, evidenceOf, type Outcome, statusOf } from "../../model/outcome.ts";
import { trimDetails } from "../run/details.ts";

const MARKS = { PASS: "✅", FAIL: "❌", INCONCLUSIVE: "❔" } as const;
/** Maximum table rows: a pull request comment should be short, and GitHub rejects one over 65,536 characters. */
const ROWS_MAX = 60;
const EXPLAINED_MAX = 3;

/** Status and headline, a row for each piece of evidence (worst first), and the details of the first reasons. */
export function markdownOf(headline: string, outcome: Outcome): string {
  const evidence = evidenceOf(outcome);
  const rows = evidence.slice(0, ROWS_MAX).map((one) => [markOf(one), one.subject, one.summary]);
  const explained = outcome.reasons.filter(({ details = [] }) => details.length > 0).slice(0, EXPLAINED_MAX);
  return [
    `### ${MARKS[outcome.status]} ${outcome.status}: ${plain(headline)}`,
    table(["", "subject", "result"], rows),
    ...(evidence.length > ROWS_MAX ? [`and ${evidence.length - ROWS_MAX} more`] : []),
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
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(plain).join(" | ")} |`;
  return [line(head), line(head.map(() => "---")), ...rows.map(line)].join("\n");
}

/** A fenced block that no backticks in `text` can close. */
export function codeBlock(text: string): string {
  const longest = (text.match(/`+/g) ?? []).reduce((max, run) => Math.max(max, run.length), 2);
  const fence = "`".repeat(longest + 1);
  return `${fence}\n${text}\n${fence}`;
}

/**
 * Escapes untrusted text as one line without markup. A backslash does not prevent a mention, so a zero-width space
 * follows each `@` that could start one (the one in `etcd@3.7.3` cannot).
 */
export function plain(text: string): string {
  return text
    .replaceAll(/[\\`*_[\]<>|#~&]/g, (character) => `\\${character}`)
    .replaceAll(/\s+/g, " ")
    .replaceAll(/(?<![A-Za-z0-9])@/g, "@\u200b");
}
