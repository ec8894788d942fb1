/** Checks that the cluster converges after the faults, and that no acknowledged write was lost. */

import { WatchEvents } from "../history/watch-events.ts";
import type { RunEvent } from "../model/events.ts";
import { plural } from "../model/format.ts";
import { FINAL_PHASE } from "../model/history.ts";
import { finalMembers } from "../model/membership.ts";
import type { Finding } from "../model/verdict.ts";
import { lacksWrites } from "../plan/checks.ts";
import { exemptMembers } from "../policy/exempt.ts";
import { type Epoch, WHOLE_HISTORY } from "./epochs/epoch.ts";
import { Findings, NO_QUORUM } from "./findings.ts";
import { simpleCalls } from "./index/calls.ts";
import { IndexedHistory } from "./index/history.ts";
import type { ModelCheckKind } from "./kind.ts";
import { checkMetadata } from "./metadata.ts";
import { NameSet, type PackedNames } from "./name-set.ts";

/**
 * After the faults have healed, every member must reach the same revision (in a shared store: at least that of the last
 * acknowledged write), and the final reads must return each key as the log leaves it. The members' metadata must
 * agree too. Inconclusive if a member was down, the run did not wait for convergence, or a final read is missing.
 */
export const CONVERGED: ModelCheckKind = {
  name: "converged",
  label: "Convergence",
  description:
    "After the faults every member reaches the same revision, and no acknowledged write is lost. Launched members also agree on membership, alarms, leases, users and roles.",
  whenEmpty: "No write was acknowledged",
  whyNotApplicable: (plan) => (plan.keys.preload === true ? null : lacksWrites(plan)),
  needsEvents: true,
  needsFinalReads: true,
  checksEpochs: true,
  check(run, options) {
    const { events, header } = run;
    const { epoch = WHOLE_HISTORY } = options;
    const analysis = options.analysis();
    // The model's histories overlap from one epoch to the next, so a segment's own requests are indexed apart.
    const history =
      options.epoch === undefined
        ? analysis.replay.history
        : new IndexedHistory({ ...run, watchers: [], watchEvents: new WatchEvents(run.operations.texts) });
    const written = writtenSoFar(history, epoch);
    epoch.carry(written);
    const { last, count: checked } = written;
    const unread = epoch.isLast ? new NameSet(written.unread).size : 0;
    const remaining = finalMembers(header.members, events);
    const exempt = exemptMembers(events, remaining);
    const members = remaining.filter((member) => !exempt.includes(member));
    const metadata = checkMetadata(run, epoch);
    const findings = [...metadata.findings];
    const doubt = !epoch.isLast
      ? "the checked epochs do not include the end of the run"
      : checkMembers(events, members, exempt, history.isExclusive ? null : last, findings);
    const who = exempt.length === 0 ? "all members" : `all members except ${exempt.join(", ")}, which stayed down,`;
    const agreed = metadata.compared.length === 0 ? "" : `; they agree on ${metadata.compared.join(", ")}`;
    const missing = doubt ?? (unread > 0 ? `${plural(unread, "written key")} had no final read` : metadata.doubt);
    const result = analysis.result(CONVERGED, {
      scope: plural(checked, "acknowledged write"),
      success: `none lost, and ${who} reached ${history.isExclusive ? "the same revision" : `rev ${last}`}${agreed}`,
      checked,
      doubt: missing === null ? null : { cause: "missing-data", text: missing },
      findings,
      unchecked: metadata.unchecked,
    });
    if (members.length > 0 || result.verdict === "invalid") return result;
    return new Findings().result(CONVERGED, checked, "valid", NO_QUORUM);
  },
};

/** The acknowledged writes of a run. */
interface Written {
  readonly count: number;
  /** The revision of the load's last one. */
  readonly last: number;
  /** The keys that the preload or the operation mix wrote, but no final read shows. */
  readonly unread: PackedNames;
}

function writtenSoFar(history: IndexedHistory, epoch: Epoch): Written {
  const earlier = (epoch.carried ?? { count: 0, last: history.initialRevision, unread: [] }) as Written;
  const { events } = history.recorded;
  const { operations, writes } = history;
  const final = operations.texts.phases.code(FINAL_PHASE);
  const isFinal = (i: number): boolean => i < operations.length && operations.phase.get(i) === final;
  const { keys } = operations.texts;
  const unread = new NameSet(earlier.unread);
  const isPreloading = !epoch.isLast && !events.some(({ kind }) => kind === "phase-started");
  const preloadedNs = events.find(({ kind }) => kind === "preloaded")?.atNs ?? (isPreloading ? epoch.untilNs : 0);
  const written = new Set<number>();
  for (const i of writes) {
    const call = history.entry(i)?.call;
    if (call == null) written.add(operations.key.get(i));
    else if (history.startNs(i) < preloadedNs) for (const { key } of simpleCalls(call)) unread.add(key);
  }
  for (const code of written) unread.add(keys.text(code));
  for (let row = 0; row < operations.length; row++) {
    if (!isFinal(row) || !operations.isGet(row) || !operations.isOk(row)) continue;
    const range = operations.details(row)?.range;
    if (range === undefined) unread.delete({ key: keys.text(operations.key.get(row)) });
    else unread.delete({ key: range.from, rangeEnd: range.to });
  }
  // The marker write for lagging watchers comes after the members have reported their revisions.
  const last = writes.findLast((i) => !isFinal(i));
  return {
    count: earlier.count + writes.length,
    last: Math.max(earlier.last, last === undefined ? 0 : history.revision(last)),
    unread: unread.pack(),
  };
}

/**
 * Checks the members' final revisions. Returns why the check is inconclusive, or null. `needed` is the revision that
 * every member must reach, or null if their revisions must be equal.
 */
function checkMembers(
  events: readonly RunEvent[],
  members: readonly string[],
  exempt: readonly string[],
  needed: number | null,
  findings: Finding[],
): string | null {
  const down = new Set<string>();
  let final: Extract<RunEvent, { kind: "converged" }> | null = null;
  for (const event of [...events].sort((a, b) => a.atNs - b.atNs)) {
    if (event.kind === "member-exited" && members.includes(event.member)) down.add(event.member);
    else if (event.kind === "member-started") down.delete(event.member);
    else if (event.kind === "converged") {
      final = event;
      break;
    }
  }
  if (final === null) return "the run did not wait for the members to converge";
  const reported = Object.entries(final.revisions).filter(
    ([name, revision]) => revision >= 0 && !exempt.includes(name),
  );
  const unresponsive = members.filter((member) => !reported.some(([name]) => name === member));
  const shown = reported.map(([member, revision]) => `${member} rev ${revision}`);
  const revisions = reported.map(([, revision]) => revision);
  const diverged = needed === null ? new Set(revisions).size > 1 : revisions.some((revision) => revision < needed);
  if (down.size > 0) return `${[...down].join(", ")} was down when the members should have converged`;
  if (unresponsive.length > 0 && !diverged) return `${unresponsive.join(", ")} did not report a revision`;
  if (diverged && final.progressing === true) return `the members were still catching up: ${shown.join(", ")}`;
  if (!diverged) return final.converged ? null : "timed out waiting for the members to converge";
  const what = needed === null ? "the same revision" : `rev ${needed}`;
  const text = `the members did not all reach ${what}: ${shown.join(", ")}`;
  findings.push({ text, operations: [], atNs: final.atNs, class: "diverged members" });
  return null;
}
