/** An outcome as GitHub Actions annotations: workflow commands that the runner reads from a step's output. */
import type { Evidence, Outcome } from "../../model/outcome.ts";
import { trimDetails } from "../document/details.ts";

/** Maximum number of annotations per level that GitHub shows for a step. */
const ANNOTATIONS_MAX = 10;

/** An error for every reason that the exit code is not 0, then a warning for every warning and known failure. */
export function annotationsOf({ reasons, notes }: Outcome): readonly string[] {
  const lines = (level: "error" | "warning", evidence: readonly Evidence[]): readonly string[] =>
    evidence.slice(0, ANNOTATIONS_MAX).map(({ subject, summary, details = [] }) => {
      return annotation(level, `faultline ${subject}`, [summary, ...trimDetails(details)].join("\n"));
    });
  const warnings = notes.filter(({ kind }) => kind !== "pass");
  return [...lines("error", reasons), ...lines("warning", warnings)];
}

function annotation(level: "error" | "warning", title: string, message: string): string {
  const property = escaped(title).replaceAll(":", "%3A").replaceAll(",", "%2C");
  return `::${level} title=${property}::${escaped(message)}`;
}

/**
 * Escapes text for a workflow command: a line break would end the command, and other control characters would reach the
 * terminal.
 */
function escaped(text: string): string {
  const oneLine = text.replaceAll("%", "%25").replaceAll("\r", "%0D").replaceAll("\n", "%0A");
  return oneLine.replaceAll(/\p{Cc}/gu, "\ufffd");
}
