/** What the differential test contributes to the outcome. */
import { clip, formatCount, plural } from "../../model/format.ts";
import { about, type Evidence } from "../../model/outcome.ts";
import { waive } from "../../policy/waivers.ts";
import type { BuildDifference, ChangedField, DifferentialResult } from "./differential.ts";

export const DIFFERENTIAL_CHECK = "differential";

const VALUE_MAX_CHARACTERS = 100;
const NAMED_METRICS_MAX = 10;

function comparedRequests({ scenarios }: DifferentialResult): number {
  return scenarios.reduce((sum, { compared }) => sum + compared, 0);
}

/** "12,000 requests compared with etcd@3.7.3: no difference". */
export function differentialText(result: DifferentialResult): string {
  const { length } = result.differences;
  const found = length === 0 ? "no difference" : plural(length, "difference");
  const caveat = result.isSameStore ? "" : " (another store, so differences only warn)";
  return `${plural(comparedRequests(result), "request")} compared with ${result.against}${caveat}: ${found}`;
}

export function changeText({ rule, previous, actual }: ChangedField): string {
  return `${rule} was ${clip(previous, VALUE_MAX_CHARACTERS)}, and is now ${clip(actual, VALUE_MAX_CHARACTERS)}`;
}

export function stepLines({ steps, omittedSteps }: BuildDifference): readonly string[] {
  return omittedSteps === 0 ? steps : [`(${plural(omittedSteps, "earlier step")})`, ...steps];
}

export function evidenceOfDifferential(target: string, result: DifferentialResult): readonly Evidence[] {
  const topic = { ...about("check", DIFFERENTIAL_CHECK), subject: `differential test of ${target}` };
  const differences = result.differences.map((difference) => {
    const evidence: Evidence = {
      ...topic,
      subject: `${difference.rule} on ${target}`,
      kind: "violation",
      harm: "response",
      summary: `Changed response: ${changeText(difference)}`,
      details: stepLines(difference),
      failures: [{ kind: "violation", check: DIFFERENTIAL_CHECK, rule: difference.rule }],
    };
    return result.isSameStore ? evidence : waive("different-stores", evidence);
  });
  const warnings = warningsOf(result).map((summary): Evidence => ({ ...topic, kind: "warning", summary }));
  const doubt = doubtOf(result);
  const own: Evidence =
    doubt === null
      ? { ...topic, kind: "pass", summary: differentialText(result), durationMs: result.durationMs }
      : { ...topic, kind: "inconclusive", cause: "no-result", ...doubt };
  return [...differences, ...warnings, own];
}

/** An accepted difference may cut some scenarios short, but a pass needs most requests, and no open suspicion. */
function doubtOf(result: DifferentialResult): Pick<Evidence, "summary" | "details" | "isOfPreviousBuild"> | null {
  const { scenarios, isSameStore } = result;
  const compared = comparedRequests(result);
  const uncompared = scenarios.reduce((sum, scenario) => sum + scenario.uncompared, 0);
  if (compared === 0 || (isSameStore && compared < uncompared)) {
    const summary = `The differential test compared only ${formatCount(compared)} of ${plural(compared + uncompared, "request")}`;
    const failed = scenarios.filter(({ hasPreviousFailed }) => hasPreviousFailed);
    const lost = failed.reduce((sum, scenario) => sum + scenario.uncompared, 0);
    if (2 * lost <= uncompared) return { summary };
    return { summary, details: failed.slice(0, 1).flatMap(({ reason }) => reason ?? []), isOfPreviousBuild: true };
  }
  const undecided = scenarios.find(({ isUndecided }) => isUndecided);
  if (undecided === undefined || !isSameStore) return null;
  return { summary: `The differential test did not finish the scenario ${undecided.name}: ${undecided.reason}` };
}

function warningsOf({ against, scenarios, unrepeated, lostMetrics }: DifferentialResult): readonly string[] {
  const lost = (change: "vanished" | "stopped", text: string): readonly string[] => {
    const names = lostMetrics.filter((metric) => metric.change === change).map(({ name }) => name);
    const listed = `${names.slice(0, NAMED_METRICS_MAX).join(", ")}${names.length > NAMED_METRICS_MAX ? ", …" : ""}`;
    return names.length === 0 ? [] : [`${plural(names.length, "metric has", "metrics have")} ${text}: ${listed}`];
  };
  return [
    ...lost("vanished", "vanished"),
    ...lost("stopped", "stopped counting"),
    ...unrepeated.map((change) => `A change did not repeat in every replay: ${changeText(change)}`),
    ...scenarios.flatMap(({ name, uncompared, reason, hasPreviousFailed }) => {
      const where = hasPreviousFailed ? ` on ${against}` : "";
      return uncompared === 0
        ? []
        : `The scenario ${name} ended ${plural(uncompared, "request")} early${where}: ${reason}`;
    }),
  ];
}
