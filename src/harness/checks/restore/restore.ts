/** Checks that a restored cluster begins with a state that the lost one had, and with a recent enough one. */

import type { RunHistory } from "../../history/run-history.ts";
import type { RecordedKeyValue } from "../../model/calls.ts";
import { plural } from "../../model/format.ts";
import type { CallRecord } from "../../model/history.ts";
import { hasRestore } from "../../model/restore.ts";
import type { Finding } from "../../model/verdict.ts";
import type { AnomalyClass } from "../../policy/anomaly-classes.ts";
import { Findings } from "../findings.ts";
import { simpleCalls } from "../index/calls.ts";
import type { CheckKind } from "../kind.ts";
import { MODEL_CHECKS } from "../replay/anomaly.ts";
import type { Fork } from "./fork.ts";

export const RESTORED: CheckKind = {
  name: "restore",
  label: "Restored state",
  description:
    "A restored cluster has exactly the keys of one revision of the lost one, no older than its source had reported, and only the members that it was started with.",
  rules: ["Prefix", "Recency", "Bump", "Members"],
  whenEmpty: "No restore was completed",
  whyNotApplicable: (plan) => (hasRestore(plan) ? null : "requires the fault restore"),
  check({ events }, { restore: evidence }) {
    const findings = new Findings(events);
    if (evidence === undefined) return findings.result(RESTORED, 0, "valid", "");
    const { fork, analysisBefore, analyse } = evidence;
    const { keptRevision, member, shownRevision } = fork.restore;
    for (const finding of violationsOf(fork)) findings.addFinding(finding);
    // Only if the first history alone is right can an anomaly be charged to the restored keys.
    const isComparable =
      keptRevision >= fork.before.header.initialRevision && analysisBefore().verdictOn(MODEL_CHECKS) !== "invalid";
    const analysis = isComparable ? analyse(withRestoredReads(fork)) : null;
    for (const name of MODEL_CHECKS)
      for (const finding of analysis?.result({ name }, { scope: "", success: "" }).findings ?? [])
        findings.addFinding({ ...finding, rule: "Prefix", text: `in the restored state, ${finding.text}` });
    const scope = plural(fork.kept.length, "restored key");
    const checked = 1 + fork.kept.length;
    if (findings.total > 0)
      return findings.result(RESTORED, checked, "valid", `${scope}: ${plural(findings.total, "violation")}.`);
    if (analysis === null)
      return findings.result(RESTORED, checked, "missing-data", `${scope}: the history before them has anomalies.`);
    if (analysis.verdictOn(MODEL_CHECKS) === "unknown")
      return findings.result(RESTORED, checked, "checker-budget", `${scope}: the search could not decide on them.`);
    const summary = `${scope}: the state of revision ${keptRevision}; ${member} had reported revision ${shownRevision}.`;
    return findings.result(RESTORED, checked, "valid", summary);
  },
};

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
