/**
 * Recovers the facts that releases up to 0.5.0 stored only within sentences. The patterns are those releases' wording,
 * and do not follow today's. What a sentence does not state for certain stays unknown, and so waives nothing.
 */

import { classifyError } from "../../model/etcd-errors.ts";
import type { RunEvent } from "../../model/events.ts";
import { ALL_WRITES, stuckOfLabel } from "../../model/failure.ts";
import { type Evidence, mapEvidence, type Outage } from "../../model/outcome.ts";
import type { Environment } from "../../model/samples.ts";
import type { SuiteEntry } from "../../model/suite-run.ts";
import type { CheckResult, Finding, Verdict } from "../../model/verdict.ts";

/** Where an outage's text lists the members that failed. It also names others, such as those that a fault took out. */
const FAILING_MEMBERS: readonly RegExp[] = [
  / (?:did not recover|failed) on (.+?) in [\d.]+ s of probing /,
  /^([^;]+?) served no (?:reads|writes) /,
  / (?:requests|\(\S+\)) to (\S+) (?:failed in|broke) /,
  / had passed \([\d,]+ writes? to (.+?)\); /,
  / s through (\S+), which served writes /,
];
const QUOTED_ERROR =
  /(?:; most frequent error|; last error|, although its reads failed|, although it served reads): (.*)$/s;

export function withVerdictFacts(verdict: Verdict): Verdict {
  return {
    ...verdict,
    outcome: mapEvidence(verdict.outcome, withEvidenceFacts),
    checks: verdict.checks.map((result) => ({ ...result, findings: result.findings.map(withField) })),
  };
}

export function withEvidenceFacts(evidence: Evidence): Evidence {
  const { kind, summary, outages } = evidence;
  const fault = evidence.fault ?? /^Inconclusive: fault (.+?) could not be verified/.exec(summary)?.[1];
  return {
    ...evidence,
    ...(outages && { outages: outages.map(withOutageFacts) }),
    ...(fault !== undefined && { fault }),
    ...(kind === "environment" && summary.startsWith("restoring a backup needs ") && { missing: "restore-program" }),
  };
}

function withOutageFacts(outage: Outage): Outage {
  if (outage.members !== undefined) return outage;
  const { text } = outage;
  // One sentence may cover two outages: "n1 served no reads, and n2 served no writes after the load".
  const [, reads, writes] = /^(.+?) served no reads, and (.+?) served no writes /.exec(text) ?? [];
  const [listed] = FAILING_MEMBERS.flatMap((pattern) => pattern.exec(text)?.[1] ?? []);
  const members = (outage.what === "reads" ? reads : writes) ?? listed;
  const reason = QUOTED_ERROR.exec(text)?.[1];
  return {
    ...outage,
    ...(members !== undefined && { members: members.split(", ") }),
    ...(reason !== undefined && { errorClass: classifyError(reason) }),
  };
}

function withField(finding: Finding): Finding {
  return /^\w+ member list: peer URLs of /.test(finding.text) ? { ...finding, field: "peerURLs" } : finding;
}

export function withPath(environment: Environment): Environment {
  const { path, proxy } = environment;
  if (path !== undefined) return environment;
  if (proxy.startsWith("none")) return { ...environment, path: "direct" };
  return { ...environment, path: proxy.startsWith("embedded") ? "embedded" : "toxiproxy" };
}

export function withPowerLoss(event: Extract<RunEvent, { kind: "fault-injected" }>): RunEvent {
  if (event.powerLoss !== undefined || !event.description.includes("lost power")) return event;
  return { ...event, powerLoss: event.description.includes("lost power at") ? "at-site" : "at-once" };
}

/** "(known, issue 15220, URL)" or "matches etcd 18667". */
const ISSUE = /(?<=\bissue (?:[^\s,]{1,200}, ){0,9}#?)(?:\d+\b|https?:\/\/[^\s,;)]+)|(?<=\betcd )\d+\b(?!\.\d)/g;
const RUN_COUNT = /(?<=^|: )In \d+ of [\d,]+ runs?(?:, for example)?: /;

export function withIssues(entry: SuiteEntry): SuiteEntry {
  if (entry.issues !== undefined || entry.outcome === "passed") return entry;
  // Only later releases quote the user's reason, which may mention any issue, and those store the entry's own.
  const issues = entry.headline.includes("; reason: ") ? null : entry.headline.match(ISSUE);
  return issues === null ? entry : { ...entry, issues: [...issues] };
}

/** `evidence` must already be reworded. */
export function withExample(evidence: Evidence): Evidence {
  const { summary } = evidence;
  return RUN_COUNT.test(summary) ? { example: summary.replace(RUN_COUNT, ""), ...evidence } : evidence;
}

/** For the evidence of a suite run as a whole, whose entries are `runs`. Up to 0.9.0, a warning has no `suspected`. */
export function withSeriesFacts(evidence: Evidence, runs: readonly SuiteEntry[]): Evidence {
  const { kind, subject, summary } = evidence;
  const run = runs.find(
    ({ plan, target }) =>
      (kind === "regression" && subject.endsWith(` of ${plan} on ${target}`)) ||
      (kind === "threshold" && subject.startsWith(`${plan} on ${target}: `)),
  );
  const lines = subject === "unconfirmed values" ? [summary, ...(evidence.details ?? [])] : [];
  const suspected = runs
    .filter(({ plan, target }) => lines.some((line) => line.includes(` of ${plan} on ${target}: `)))
    .map(({ plan, target }) => ({ plan, target }));
  const replaced = kind === "warning" && / continues the series of (.+), which it replaced$/s.exec(summary)?.[1];
  return {
    ...(run && { entry: { plan: run.plan, target: run.target } }),
    ...(suspected.length > 0 && { suspected }),
    ...(replaced && { replacedTargets: [replaced] }),
    ...evidence,
  };
}

/** Adds what merging the results of epochs needs to write the summary of a deviation again. */
export function withToleratedFacts(result: CheckResult): CheckResult {
  const tolerated = result.tolerated?.map((defect) => {
    const [, store, example] = /^a defect of (.+?), seen in .+?: (.*)$/s.exec(defect.summary) ?? [];
    return example === undefined ? defect : { example, isStoreIdentified: store === "Go etcd", ...defect };
  });
  return tolerated === undefined ? result : { ...result, tolerated };
}

/**
 * What is stuck according to a cause in the findings of a hunt up to 0.4.0. It named any one of the symptoms, in forms
 * such as "put (api)", "lease expiry and lock handover", and "writes" for those of all members too.
 */
export function stuckInFormerCause(cause: string): readonly string[] {
  const labels = /^liveness failure of (.+)$/.exec(cause)?.[1]?.split(" and ") ?? [];
  return labels.flatMap((label) => (label === "writes" ? [label, ALL_WRITES] : stuckOfLabel(label)));
}
