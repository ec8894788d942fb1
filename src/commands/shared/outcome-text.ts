/** Formats an outcome for the terminal. */
import { type Evidence, type Outcome, type Status, statusOf } from "../../harness/model/outcome.ts";
import { paint } from "./table.ts";

const COLOURS = { PASS: "green", FAIL: "red", INCONCLUSIVE: "yellow" } as const satisfies Record<Status, string>;

/** Returns the first line of a result, such as "FAIL  n2 crashed". */
export function statusLine({ status }: Outcome, headline: string): string {
  return `${paint(status, COLOURS[status])}  ${headline}`;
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
      text: hasPrefix ? `${name}: ${summary}` : summary,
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
