/** What the results of every release say, without the measurements and the texts of findings. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readEpochResults } from "../../../src/harness/stored/epochs/files.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { readJournals } from "../../../src/harness/suite/folder/journal.ts";

export const STALLED_RUN = "test/harness/stored/19cfc540/stalled/run";
export const STALLED_SUITE = "test/harness/stored/19cfc540/stalled/suite";

const RUNS = [
  "test/harness/report/released-run",
  "test/harness/stored/released-violation",
  "test/harness/apps/stored/4da1c54c",
  "test/harness/apps/stored/with-traffic",
  "test/harness/report/preloaded-run",
  "test/harness/run/epochs/stored-run",
  "test/harness/stored/8f0eb037/whole",
  "test/harness/stored/8f0eb037/epochs",
  STALLED_RUN,
];
const SUITES = ["test/harness/suite/released", "test/harness/suite/4c182dc0", STALLED_SUITE];

const EVIDENCE_FIELDS = [
  ...["kind", "cause", "source", "failures", "harm", "outages", "fault", "missing", "issues", "entry"],
  ...["replacedTargets", "example", "asCaveat", "qualifiers", "waived"],
];

function pick(value: object, keys: readonly string[]): object {
  return Object.fromEntries(keys.flatMap((key) => (value[key] === undefined ? [] : [[key, value[key]]])));
}

function evidenceFacts(evidence): object {
  return pick(evidence, evidence.kind === "pass" ? EVIDENCE_FIELDS : ["summary", ...EVIDENCE_FIELDS]);
}

function outcomeFacts({ reasons, notes, ...outcome }): object {
  return { ...outcome, reasons: reasons.map(evidenceFacts), notes: notes.map(evidenceFacts) };
}

function checkFacts(check): object {
  const findings = check.findings.map((finding) => pick(finding, ["rule", "class", "field", "deviation"]));
  return { ...pick(check, ["check", "verdict", "cause", "rules", "judged", "findingsTotal"]), findings };
}

function entryFacts(entry): object {
  return {
    ...pick(entry, ["outcome", "exitCode", "headline", "issues", "broken"]),
    evidence: entry.evidence?.map(evidenceFacts),
    superseded: entry.superseded?.map((run) => run.headline),
  };
}

async function runFacts(folder: string): Promise<object> {
  const verdict = readVerdict(folder);
  const has = (name: string): boolean => existsSync(join(folder, name));
  const epochs = [];
  if (has("epochs.jsonl.gz"))
    for await (const { checks, liveness } of readEpochResults(folder))
      epochs.push([...checks.map((check) => `${check.check}: ${check.verdict}`), ...liveness.map(evidenceFacts)]);
  return {
    ...pick(verdict, ["verdict", "exitCode", "headline"]),
    outcome: outcomeFacts(verdict.outcome),
    checks: verdict.checks.map(checkFacts),
    thresholds: verdict.thresholds?.map((result) => pick(result, ["verdict", "value", "limit", "onlyInStalls"])),
    environment: has("samples.json") && pick(readSamples(folder).environment, ["target", "path", "qualifiers"]),
    epochs,
  };
}

function suiteFacts(folder: string): object {
  const { suiteRuns, unreadableLines } = readSuiteHistory(folder);
  return {
    unreadableLines,
    suiteRuns: suiteRuns.map(({ exitCode, outcome, runs }) => ({
      exitCode,
      outcome: outcome && outcomeFacts(outcome),
      runs: runs.map(entryFacts),
    })),
    attempts: readJournals(folder, suiteRuns[0].suite).flatMap(({ attempts }) => attempts.map(entryFacts)),
  };
}

/** A function for each fixture's folder that reads its facts. */
export const RELEASED_RESULTS: Readonly<Record<string, () => Promise<object> | object>> = Object.fromEntries([
  ...RUNS.map((folder) => [folder, () => runFacts(folder)]),
  ...SUITES.map((folder) => [folder, () => suiteFacts(folder)]),
]);
