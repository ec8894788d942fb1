/**
 * Reduces an old suite run to what later ones are compared with, so that decades of them fit into memory. Baselines,
 * unresolved limits, renames and the search for a failure's onset must find in it whatever they read of earlier runs.
 */

import { getOrAdd } from "../../base/get-or-add.ts";
import { sum } from "../../base/sum.ts";
import type { Evidence } from "../model/outcome.ts";
import type { SuiteEntry, SuiteMetric, SuiteRun } from "../model/suite-run.ts";

/** Equal values in the suite runs that one instance has abridged are the same string or object. */
export class Abridger {
  readonly #texts = new Map<string, string>();
  readonly #objects = new Map<string, object>();

  /** The entries lose their headlines, their reports, their other attempts and most of their evidence. */
  abridge(suiteRun: SuiteRun): SuiteRun {
    const { outcome, gate, runs, keep: _keep, commitLogs: _logs, bisect: _bisect, ...kept } = suiteRun;
    return {
      ...kept,
      ...(gate && { gate: this.#object(gate) }),
      ...(outcome && {
        outcome: { ...outcome, reasons: outcome.reasons.filter(isOfMetric), notes: outcome.notes.filter(isOfMetric) },
      }),
      runs: runs.map((entry) => this.#entry(entry)),
    };
  }

  /** The fields that most entries have are in one literal, because V8 stores those most compactly. */
  #entry(entry: SuiteEntry): SuiteEntry {
    const { part, version, fingerprint, build, planDigest, isReplaceable, comparison, acceptedBy, onsets } = entry;
    const evidence = entry.evidence?.filter(mayExplainFailure) ?? [];
    return {
      plan: this.#text(entry.plan),
      target: this.#text(entry.target),
      version: version && this.#text(version),
      seed: entry.seed,
      outcome: this.#text(entry.outcome),
      exitCode: entry.exitCode,
      headline: "",
      command: entry.command,
      report: null,
      broken: this.#object(entry.broken),
      figures: entry.figures.map((metric) => this.#metric(metric)),
      ...(part !== undefined && { part: this.#text(part) }),
      ...(fingerprint && { fingerprint: this.#object(fingerprint) }),
      ...(build && { build: this.#object(build) }),
      ...(evidence.length > 0 && { evidence: this.#object(evidence.map(withoutTexts)) }),
      ...(planDigest !== undefined && { planDigest: this.#text(planDigest) }),
      ...(isReplaceable && { isReplaceable }),
      ...(entry.noisyFigures && { noisyFigures: entry.noisyFigures }),
      ...(entry.unmeasured && { unmeasured: this.#object(entry.unmeasured) }),
      ...(comparison && { comparison }),
      ...(acceptedBy && { acceptedBy: this.#object(acceptedBy) }),
      ...(onsets && { onsets: this.#object(onsets) }),
    };
  }

  #metric(metric: SuiteMetric): SuiteMetric {
    return {
      ...metric,
      name: this.#text(metric.name),
      ...(metric.qualifiers && { qualifiers: this.#object(metric.qualifiers) }),
    };
  }

  #text<Text extends string>(text: Text): Text {
    return getOrAdd(this.#texts, text, () => text) as Text;
  }

  #object<Value extends object>(value: Value): Value {
    return getOrAdd(this.#objects, JSON.stringify(value), () => value) as Value;
  }
}

/** An estimate of the heap that a suite run takes once it is abridged. The sizes of its parts were measured. */
export function abridgedBytes({ runs }: SuiteRun): number {
  const ofEntry = ({ figures, comparison }: SuiteEntry): number => {
    const cases = Object.values(comparison?.costs ?? {}).map(({ ratios }) => 130 + 24 * Object.keys(ratios).length);
    return 330 + 115 * figures.length + 350 * (comparison?.changes.length ?? 0) + sum(cases);
  };
  return 2000 + sum(runs.map(ofEntry));
}

/** Later suite runs ask whether a regression or a missed baseline threshold was reported. */
function isOfMetric({ kind, waived }: Evidence): boolean {
  return (waived?.kind ?? kind) === "regression" || kind === "threshold";
}

function mayExplainFailure(evidence: Evidence): boolean {
  return evidence.kind !== "warning" || evidence.failures !== undefined;
}

/** A failure is recognized by its typed fields. */
function withoutTexts({ details: _details, example: _example, ...evidence }: Evidence): Evidence {
  return { ...evidence, summary: "" };
}
