/**
 * Lets a slow test check a result without quoting its sentences: by the typed fields of its evidence, and by looking
 * for a text that the product itself has returned. The golden files and the unit tests hold the wording.
 */
import assert from "node:assert/strict";
import { type Evidence, evidenceOf, type Outcome } from "../../src/harness/model/outcome.ts";
import { eventText } from "../../src/harness/report/text/event.ts";

/** Stands for a value that a test cannot know, in an argument of a function whose text goes to `patternOf`. */
export const ANY = "\u{e000}";

const ENTITIES: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'", "#39": "'" };

/** The text without what wrapping, Markdown, HTML and XML add to it. */
function bare(text: string): string {
  return text.replace(/<\/?code>|[\s\\`]/g, "").replace(/&(#?\w+);/g, (all, name) => ENTITIES[name] ?? all);
}

/** Whether a terminal's output, a page, or a file for CI has this text. Throws if the text is missing or empty. */
export function shows(output: string, text: string | null | undefined): boolean {
  assert.ok(text, "there is no text to look for");
  return bare(output).includes(bare(text));
}

export function assertShows(output: string, ...texts: readonly (string | null | undefined)[]): void {
  assert.notEqual(texts.length, 0, "there is no text to look for");
  for (const text of texts) assert.ok(shows(output, text), `expected "${text}" in:\n${output.slice(0, 20_000)}`);
}

/** Matches the text, with any part of a line in place of each `ANY`. */
export function patternOf(text: string): RegExp {
  return new RegExp(text.split(ANY).map(RegExp.escape).join(".*"));
}

/** Matches the line of progress for an event, which needs only the fields that the line shows. */
export function lineOf(event: object): RegExp {
  return patternOf(eventText(event));
}

/** Matches the line of progress with which a phase begins. */
export function startOf(phase: string): RegExp {
  return lineOf({ kind: "phase-started", phase });
}

/** Why an outcome is no pass: the kind of each reason, or for a doubt its cause. */
export function reasonsOf({ reasons }: Outcome): readonly string[] {
  return reasons.map(({ kind, cause }) => (kind === "inconclusive" ? cause : kind));
}

export function warningsAbout(subject: string, outcome: Outcome): readonly Evidence[] {
  return evidenceOf(outcome).filter((one) => one.kind === "warning" && one.subject === subject);
}
