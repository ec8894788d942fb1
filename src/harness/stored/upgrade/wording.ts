/**
 * Gives the results of earlier releases the sentences that people were shown. Releases 0.6.0 to 0.9.0 stored two
 * wordings: that of 0.5.0, and beside it in `shown` the texts that differed. Up to 0.5.0 there is no `shown`, so the
 * old phrases are replaced. The other upgrades search the old sentences for facts, so these functions come last.
 */
import { z } from "zod";
import { coverageText } from "../../model/coverage.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Environment } from "../../model/samples.ts";
import type { CheckResult } from "../../model/verdict.ts";
import { text, texts } from "../formats/format.ts";

interface Rewording {
  readonly stored: string;
  readonly shown: string;
}

/** The fields that only earlier releases wrote. */
interface FormerFields {
  readonly shown?: object | undefined;
  /** A phrase of the summary, and the one to display instead. */
  readonly rewording?: Rewording | undefined;
  /** The phrases of the summary or the details that state the qualifiers of a value. */
  readonly caveats?: readonly string[] | undefined;
  /** A sentence for each qualifier of an environment. */
  readonly warnings?: readonly string[] | undefined;
}

const SHOWN = z.object({ subject: text, summary: text, details: texts, headline: text, reason: text, target: text });

/** No verdict depends on these fields, so a damaged one is ignored. */
const FORMER_FIELDS = z.object({
  shown: SHOWN.partial().optional().catch(undefined),
  rewording: z.object({ stored: text, shown: text }).optional().catch(undefined),
  caveats: texts.optional().catch(undefined),
  warnings: texts.optional().catch(undefined),
});

const FORMER_KEYS = Object.keys(FORMER_FIELDS.shape);

const TERMS: readonly Rewording[] = [
  { stored: "The host starved the run", shown: "The host stalled" },
  { stored: "while the host was starved", shown: "while the host stalled" },
  { stored: "on a noisy node", shown: "on a shared node" },
];

/** The subject of a suite's warning about shared nodes. */
export const FORMER_SHARED_NODE = "noisy node";

/** "Inconclusive: " or "Inconclusive (CHECK): ", at the start or after a subject. */
const OWN_STATUS = /(?<=^|: )Inconclusive(?: \(([^)]+)\))?: /g;

/** Releases up to 0.5.0 described a stall before its symptom. */
const STALL_FIRST = /(The host starved the run .*?, so liveness is inconclusive): (.*)$/;

export function formerFieldsOf(stored: object): FormerFields {
  return FORMER_KEYS.some((key) => key in stored) ? FORMER_FIELDS.parse(stored) : {};
}

export function rewordedEnvironment(environment: Environment): Environment {
  const target = environment.target.replace(", 1 members,", ", 1 member,");
  return reworded(environment, { target }, ["warnings", "saturated"]);
}

export function rewordedEvidence(evidence: Evidence): Evidence {
  const { subject, summary, details } = evidence;
  const replaced = {
    subject: subject === FORMER_SHARED_NODE ? "shared node" : subject,
    summary: withPhrasesReplaced(summary, [evidence]),
    ...(details && { details: details.map((line) => withPhrasesReplaced(line, [evidence])) }),
  };
  return withCoverageText(reworded(evidence, replaced, ["rewording", "caveats", "isRemark"]));
}

/** This sentence had no `shown`, because it was displayed from `coverage`. The names of a run may precede it. */
function withCoverageText(evidence: Evidence): Evidence {
  const { coverage, summary, example } = evidence;
  if (coverage === undefined) return evidence;
  const rewrite = (sentence: string): string =>
    sentence.replace(/Availability was (?:not )?checked.*/, coverageText(coverage));
  return { ...evidence, summary: rewrite(summary), ...(example !== undefined && { example: rewrite(example) }) };
}

/** `quoted` is the evidence, as it was stored, whose summaries the headline may contain. */
export function rewordedHeadline<Result extends { readonly headline: string }>(
  result: Result,
  quoted: readonly Evidence[] = [],
): Result {
  return reworded(result, { headline: withPhrasesReplaced(result.headline, quoted) });
}

export function rewordedCheck(check: CheckResult): CheckResult {
  return reworded(check, { summary: withPhrasesReplaced(check.summary) });
}

/** For a run that a bisection has discarded. */
export function rewordedReason<Run extends { readonly reason: string }>(run: Run): Run {
  return reworded(run, { reason: withPhrasesReplaced(run.reason) });
}

/** The value with the texts of its `shown`, or else with those `replaced`, and without the `obsolete` fields. */
function reworded<Value extends object>(stored: Value, replaced: object, obsolete: readonly string[] = []): Value {
  const removed = ["shown", ...obsolete].filter((key) => key in stored);
  if (removed.length === 0) return { ...stored, ...replaced };
  const kept = Object.entries(stored).filter(([key]) => !removed.includes(key));
  return { ...Object.fromEntries(kept), ...(formerFieldsOf(stored).shown ?? replaced) } as Value;
}

function withPhrasesReplaced(sentence: string, quoted: readonly Evidence[] = []): string {
  const former = quoted.map((evidence) => ({ ...formerFieldsOf(evidence), summary: evidence.summary }));
  // One caveat can be the start of another.
  const longestFirst = former.flatMap(({ caveats = [] }) => caveats).sort((a, b) => b.length - a.length);
  const bare = longestFirst.reduce((result, caveat) => result.replaceAll(`; ${caveat}`, ""), sentence);
  const rephrased = former
    .flatMap(({ rewording, summary }) => rewording ?? symptomFirst(summary))
    .reduce((result, { stored, shown }) => result.replace(stored, () => shown), bare)
    .replaceAll(OWN_STATUS, (_, check?: string) => (check === undefined ? "" : `${check}: `));
  return TERMS.reduce((result, { stored, shown }) => result.replaceAll(stored, shown), rephrased);
}

function symptomFirst(summary: string): readonly Rewording[] {
  const [stored, stall, symptom] = STALL_FIRST.exec(summary) ?? [];
  return stored === undefined ? [] : [{ stored, shown: `${symptom}. ${stall}` }];
}
