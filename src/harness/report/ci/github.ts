/** An outcome as GitHub Actions annotations: workflow commands that the runner reads from a step's output. */
import type { Evidence, Outcome } from "../../model/outcome.ts";
import { trimDetails } from "../document/details.ts";
import { qualifiedSummary } from "../text/caveats.ts";
import { waivedLines } from "../text/policy.ts";

/** Maximum number of annotations per level that GitHub shows for a step. */
const ANNOTATIONS_MAX = 10;

/**
 * An error for every reason that the exit code is not 0, a warning for every warning and known failure, and a notice
 * that lists the waivers. As the only one of its level, the notice is shown however many warnings there are.
 */
export function annotationsOf(outcome: Outcome): readonly string[] {
  const { reasons, notes } = outcome;
  const lines = (level: "error" | "warning", evidence: readonly Evidence[]): readonly string[] =>
    evidence.slice(0, ANNOTATIONS_MAX).map((one) => {
      const { details = [] } = one;
      // An annotation has only a level, which does not tell a doubt from a failure.
      const summary = (one.kind === "inconclusive" ? "Inconclusive: " : "") + qualifiedSummary(one);
      return annotation(level, `faultline ${one.subject}`, [summary, ...trimDetails(details)].join("\n"));
    });
  const warnings = notes.filter(({ kind }) => kind !== "pass");
  const waived = waivedLines(outcome);
  const notices = waived.length === 0 ? [] : [annotation("notice", "faultline waivers", waived.join("\n"))];
  return [...lines("error", reasons), ...lines("warning", warnings), ...notices];
}

function annotation(level: "error" | "warning" | "notice", title: string, message: string): string {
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
