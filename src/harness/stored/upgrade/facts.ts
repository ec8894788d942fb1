/**
 * Recovers the facts that releases up to 0.5.0 stored only within sentences. The patterns are those releases' wording,
 * and do not follow today's. What a sentence does not state for certain stays unknown, and so waives nothing.
 */

import { classifyError } from "../../model/etcd-errors.ts";
import type { RunEvent } from "../../model/events.ts";
import { type Evidence, mapEvidence, type Outage } from "../../model/outcome.ts";
import type { Finding, Verdict } from "../../model/verdict.ts";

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

export function withPowerLoss(event: Extract<RunEvent, { kind: "fault-injected" }>): RunEvent {
  if (event.powerLoss !== undefined || !event.description.includes("lost power")) return event;
  return { ...event, powerLoss: event.description.includes("lost power at") ? "at-site" : "at-once" };
}
