/** Where the results of releases up to 0.9.0 repeat the old spellings of their plans and suite files. */

import { isDeepStrictEqual } from "node:util";
import { parse, stringify } from "yaml";
import { shellWord, shellWords } from "../../../base/shell-word.ts";
import { standardName } from "../../model/metric.ts";
import {
  inStandardSpelling,
  METRIC_TEXT,
  OLD_PLAN,
  type Position,
  standardSetting,
  withStandardMeasures,
} from "../../model/old-spellings.ts";
import type { Evidence, EvidenceKind, Outcome } from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import type { Verdict } from "../../model/verdict.ts";

const withMetricsIn = (...keys: readonly string[]): Readonly<Record<string, Position>> =>
  Object.fromEntries(keys.map((key) => [key, METRIC_TEXT]));

const OLD_PLAN_ARGUMENT = new RegExp(`(?<= (?:run|--plan|bisect) )${OLD_PLAN.name}(?= |$)`);

const QUOTING_KINDS: readonly EvidenceKind[] = ["violation", "crash", "liveness", "bug", "environment"];

/** Whether the evidence names no metric, and may quote a log, an error or the user's keys. */
function isQuoting(stored: object): boolean {
  const { kind, source } = stored as Evidence;
  return QUOTING_KINDS.includes(kind) || source?.type === "check";
}

/** The position of a result, whose headline is made of its evidence. */
function withHeadline(under: Readonly<Record<string, Position>>): Position {
  return {
    choose: (result) => {
      const { outcome, evidence = outcome?.reasons } = result as { outcome?: Outcome; evidence?: readonly Evidence[] };
      return { under: evidence?.some(isQuoting) ? under : { ...under, headline: METRIC_TEXT } };
    },
  };
}

const SENTENCES = { ...withMetricsIn("subject", "summary", "details"), source: { under: withMetricsIn("name") } };
const EVIDENCE: Position = { choose: (evidence) => (isQuoting(evidence) ? {} : { under: SENTENCES }) };
const OUTCOME: Position = { under: { reasons: EVIDENCE, notes: EVIDENCE } };
const METRICS: Position = { under: withMetricsIn("name") };
const COMMAND: Position = { text: standardCommand };

const THRESHOLD = { text: METRIC_TEXT, figure: { text: (name: string) => standardName(withStandardMeasures(name)) } };
const VERDICT: Position = withHeadline({ outcome: OUTCOME, thresholds: { under: THRESHOLD } });

/** An entry of the history, or an attempt in a journal. */
const ENTRY: Position = withHeadline({
  ...withMetricsIn("unmeasured", "missed", "missedBeyondTiming"),
  command: COMMAND,
  evidence: EVIDENCE,
  figures: METRICS,
  noisyFigures: METRICS,
  comparison: {
    under: {
      changes: { under: { metric: METRIC_TEXT, limit: { under: withMetricsIn("text") } } },
      bisect: COMMAND,
    },
  },
});

const RULES: Position = { under: withMetricsIn("text", "metric") };
const SUITE_RUN: Position = withHeadline({ outcome: OUTCOME, gate: { under: { accepted: RULES, thresholds: RULES } } });

export function standardVerdict(verdict: Verdict): Verdict {
  return inStandardSpelling(verdict, VERDICT);
}

/** An entry keeps the name that its suite file gives it. The self-check has none there, and is named after its plan. */
export function standardEntry<Entry extends Pick<SuiteEntry, "plan" | "part" | "figures">>(stored: Entry): Entry {
  const entry = inStandardSpelling(stored, ENTRY);
  // A suite could track a metric under both of its names.
  const figures = [...new Map(entry.figures.map((metric) => [metric.name, metric])).values()];
  return { ...entry, figures, ...(isOldSelfCheck(entry) && { plan: OLD_PLAN.standard }) };
}

export function standardSuiteRun(stored: SuiteRun): SuiteRun {
  const subjects = stored.runs
    .filter(isOldSelfCheck)
    .map((entry) => [runSubject(entry), runSubject({ ...entry, plan: OLD_PLAN.standard })]);
  const evidence = { under: { subject: { values: Object.fromEntries(subjects) } } };
  const renamed = inStandardSpelling(stored, { under: { outcome: { under: { reasons: evidence, notes: evidence } } } });
  return { ...inStandardSpelling(renamed, SUITE_RUN), runs: stored.runs.map(standardEntry) };
}

function isOldSelfCheck({ part, plan }: Pick<SuiteEntry, "plan" | "part">): boolean {
  return part === "mustFail" && plan === OLD_PLAN.name;
}

/** Rewrites a stored command line, which reports show, so that it still runs. */
export function standardCommand(command: string): string {
  return withStandardMeasures(command)
    .replace(OLD_PLAN_ARGUMENT, OLD_PLAN.standard)
    .replaceAll(/(?<= --set )(?:'[^']*'|\\'|[^ '\\])+/g, standardSettingWord);
}

/** `word` is PATH=VALUE, quoted for a shell. A value without old spellings stays as it was typed. */
function standardSettingWord(word: string): string {
  const [, written, text] = /^([^=]+)=(.*)$/s.exec(shellWords(word)?.[0] ?? "") ?? [];
  if (written === undefined || text === undefined) return word;
  const { path, position } = standardSetting(written);
  try {
    const value: unknown = parse(text, { merge: true, logLevel: "error" });
    const standard = inStandardSpelling(value, position);
    const oneLine = { collectionStyle: "flow", blockQuote: false, lineWidth: 0 } as const;
    return shellWord(`${path}=${isDeepStrictEqual(standard, value) ? text : stringify(standard, oneLine).trimEnd()}`);
  } catch {
    // A value whose secret was redacted may no longer be YAML. That must not keep the result from opening.
    return shellWord(`${path}=${text}`);
  }
}
