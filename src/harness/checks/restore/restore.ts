/** Checks that a restored cluster begins with a state that the lost one had, and with a recent enough one. */

import type { RunHistory } from "../../history/run-history.ts";
import type { RecordedKeyValue } from "../../model/calls.ts";
import { plural } from "../../model/format.ts";
import type { CallRecord, LeaseRecord } from "../../model/history.ts";
import { hasRestore } from "../../model/restore.ts";
import type { CheckResult, Finding } from "../../model/verdict.ts";
import type { AnomalyClass } from "../../policy/anomaly-classes.ts";
import { Findings } from "../findings.ts";
import { simpleCalls } from "../index/calls.ts";
import type { CheckKind, RestoreEvidence } from "../kind.ts";
import { MODEL_CHECKS } from "../replay/anomaly.ts";
import type { Fork } from "./fork.ts";
import { survivingLeases } from "./leases.ts";

export const RESTORED: CheckKind = {
  name: "restore",
  label: "Restored state",
  description:
    "A restored cluster has exactly the keys of one revision of the lost one, no older than its source had reported, the leases, users and roles of that source, and only the members that it was started with.",
  rules: ["Prefix", "Recency", "Bump", "Members", "Leases", "Users"],
  whenEmpty: "No restore was completed",
  whyNotApplicable: (plan) => (hasRestore(plan) ? null : "requires the fault restore"),
  check({ events, leases }, { restore: evidence }) {
    const findings = new Findings(events);
    if (evidence === undefined) return findings.result(RESTORED, 0, "valid", "");
    const { violations, compared, ...coverage } = checkMetadata(evidence.fork, leases);
    for (const finding of [...violationsOf(evidence.fork), ...violations]) findings.addFinding(finding);
    return { ...checkKeys(evidence, findings, compared), ...coverage };
  },
};

/** Adds the violations of the rule Prefix to `findings`, and concludes the check. */
function checkKeys(
  { fork, analysisBefore, analyse }: RestoreEvidence,
  findings: Findings,
  alsoCompared: readonly string[],
): CheckResult {
  const { keptRevision, member, shownRevision } = fork.restore;
  // Only if the first history alone is right can an anomaly be charged to the restored keys.
  const isComparable =
    keptRevision >= fork.before.header.initialRevision && analysisBefore().verdictOn(MODEL_CHECKS) !== "invalid";
  const analysis = isComparable ? analyse(withRestoredReads(fork)) : null;
  for (const name of MODEL_CHECKS)
    for (const finding of analysis?.result({ name }, { scope: "", success: "" }).findings ?? [])
      findings.addFinding({ ...finding, rule: "Prefix", text: `in the restored state, ${finding.text}` });
  const scope = [plural(fork.kept.length, "restored key"), ...alsoCompared].join(", ");
  const checked = 1 + fork.kept.length;
  if (findings.total > 0)
    return findings.result(
      RESTORED,
      checked,
      analysis === null ? "missing-data" : analysis.verdictOn(MODEL_CHECKS) === "unknown" ? "checker-budget" : "valid",
      `${plural(findings.total, "violation")} in what the restore must keep (${scope}).`,
    );
  if (analysis === null)
    return findings.result(RESTORED, checked, "missing-data", `${scope}: the history before them has anomalies.`);
  if (analysis.verdictOn(MODEL_CHECKS) === "unknown")
    return findings.result(RESTORED, checked, "checker-budget", `${scope}: the search could not decide on them.`);
  const summary = `${scope}: the state of revision ${keptRevision}; ${member} had reported revision ${shownRevision}.`;
  return findings.result(RESTORED, checked, "valid", summary);
}

interface MetadataResult extends Pick<CheckResult, "notExercised"> {
  readonly violations: readonly Finding[];
  /** For the summary: "8 leases". */
  readonly compared: readonly string[];
}

/** The rules Leases and Users. */
function checkMetadata({ restore, restoredNs }: Fork, records: readonly LeaseRecord[]): MetadataResult {
  const { metadata, member } = restore;
  if (metadata === undefined) return { violations: [], compared: [], notExercised: ["Leases", "Users"] };
  const { authEntries, changedAuth } = metadata;
  const leases = survivingLeases(metadata, records, restoredNs);
  const violation = (rule: string, name: AnomalyClass, text: string): Finding => ({
    rule,
    class: name,
    text,
    operations: [],
    atNs: restoredNs,
  });
  const lost = leases.filter(({ isRestored }) => !isRestored);
  const violations = [
    ...lost.map(({ lease }) =>
      violation(
        "Leases",
        "lost lease",
        `the restored cluster lacks lease ${lease}, which ${member} had listed, and which was neither revoked nor due to expire`,
      ),
    ),
    ...changedAuth.map(({ entry, listed, restored }) =>
      violation(
        "Users",
        "wrong restored auth store",
        `${entry} is ${restored} in the restored cluster, but was ${listed} on ${member}`,
      ),
    ),
  ];
  const compared = [
    ...(leases.length === 0 ? [] : [plural(leases.length, "lease")]),
    ...(authEntries === 0 ? [] : [plural(authEntries, "entry of users and roles", "entries of users and roles")]),
  ];
  const notExercised = [...(leases.length === 0 ? ["Leases"] : []), ...(authEntries === 0 ? ["Users"] : [])];
  return { violations, compared, ...(notExercised.length > 0 && { notExercised }) };
}

/** The violations that need no history. */
function violationsOf({ restore, restoredNs }: Fork): readonly Finding[] {
  const { from, member, shownRevision, bump, keptRevision, revision, listedMembers, startedMembers } = restore;
  const found: Finding[] = [];
  const add = (rule: string, name: AnomalyClass, text: string): void => {
    found.push({ rule, class: name, text, operations: [], atNs: restoredNs });
  };
  // `keptRevision` may leave out lease expiries of the lost cluster, so it is only a lower bound.
  const newest = revision - bump;
  const moment = from === "backup" ? "the backup was requested" : "it was stopped";
  if (bump > 0 && keptRevision < 1)
    add("Bump", "missing revision bump", `the restored cluster is at revision ${revision}, despite a bump of ${bump}`);
  else if (newest < shownRevision) {
    const text = `the restored state ends at revision ${newest}, but ${member} had reported revision ${shownRevision} before ${moment}`;
    add("Recency", "stale restore", text);
  }
  if (bump > 0 && keptRevision >= 1 && !restore.isCompacted)
    add(
      "Bump",
      "lost compaction",
      `${member} served revision ${keptRevision + bump - 1}, which the bump marked as compacted`,
    );
  if (listedMembers !== startedMembers) {
    const text = `${member} listed ${plural(listedMembers, "member")} in a new cluster of ${startedMembers}`;
    add("Members", "wrong restored members", text);
  }
  return found;
}

/**
 * The first history, and a serializable read of each key that it names or that was restored. Such a read may be stale,
 * but must match the log at its revision, which is what makes the state a prefix.
 */
function withRestoredReads({ before, kept, restore, restoredNs }: Fork): RunHistory {
  const { operations, calls = [] } = before;
  const states = new Map<string, readonly RecordedKeyValue[]>();
  for (let row = 0; row < operations.length; row++) states.set(operations.texts.keys.text(operations.key.get(row)), []);
  for (const step of calls.flatMap(({ request }) => simpleCalls(request)))
    if (step.kind === "put" && step.key !== "") states.set(step.key, []);
  for (const kv of kept) states.set(kv.key, [kv]);
  const { client, member, keptRevision: revision } = restore;
  const reads = Array.from(
    states,
    ([key, kvs]): CallRecord => ({
      type: "call",
      client,
      member,
      request: { kind: "range", key, serializable: true },
      startNs: restoredNs,
      endNs: restoredNs,
      outcome: { kind: "ok", response: { kind: "range", revision, kvs, count: kvs.length, more: false } },
    }),
  );
  return { ...before, calls: [...calls, ...reads] };
}
