/** Checks the log itself: its revisions against real time, and its gaps. */
import { formatRoughDuration } from "../../model/format.ts";
import { declares, traitsOf } from "../../model/store-traits.ts";
import { BY_RECORDS } from "../gaps/proven.ts";
import type { IndexedHistory } from "../index/history.ts";
import { isSameState } from "../model/difference.ts";
import { type KeyChange, live } from "../model/store.ts";
import { sortedBy } from "../rows.ts";
import type { Explanation } from "./anomaly.ts";
import { ClientSessions, initialBound } from "./monotonic.ts";
import type { Replay } from "./replay.ts";
import { checkOf } from "./responses.ts";

/** A linearizable request sees every revision that was known when it started, and a write gets a higher one. */
export function checkRealTime(replay: Replay): void {
  const { history, anomalies } = replay;
  const { clock } = replay.gaps;
  const add = (source: number, rule: string, explain: () => Explanation, isHeaderOnly = false): void => {
    const check = checkOf(history, source);
    const revision = history.revision(source);
    // These rules compare only revisions and times. The log merely helps to explain a finding.
    const anomaly = { check, source, revision, isProven: BY_RECORDS, isHeaderOnly, explain };
    anomalies.add({ ...anomaly, rule: check === "watch" ? "Reliable" : rule });
  };
  for (const write of history.duplicates) {
    const revision = history.revision(write);
    const against = history.writerOf(revision);
    const isReused = history.endNs(against) < history.startNs(write);
    const reason = `revision ${revision} had been assigned already`;
    const cause = { revision, scope: "store" } as const;
    add(write, "UniqueRevision", () => ({
      class: isReused ? "lost write" : "duplicate revision",
      reason,
      against,
      cause,
    }));
  }
  for (const [i, write] of clock.premature) {
    const reason = `revision ${history.revision(write)} was written by a request that had not started yet`;
    add(i, "Causality", () => ({ class: "future revision", reason, against: write }));
  }
  const duplicates = new Set(history.duplicates);
  for (let i = 0; i < history.length; i++) {
    const claim = history.claim(i);
    if (claim === "witness") continue;
    const [revision, startNs] = [history.revision(i), history.startNs(i)];
    const known = clock.revisionBefore(startNs);
    if (revision > known || (revision === known && claim === "read") || duplicates.has(i)) continue;
    if (mayHaveOldHeader(history, i)) continue;
    const missed = claim === "read" ? missedWrite(history, i, known) : null;
    const explain = (): Explanation => {
      const against = missed?.writer ?? clock.newestBefore(startNs);
      const reason =
        against < 0
          ? `the store was at revision ${known} before the ${history.past === null ? "history" : "request"} began`
          : `revision ${missed?.modRevision ?? known} was known ${formatRoughDuration(startNs - history.endNs(against))} before the request`;
      if (claim === "read") return { class: "stale read", reason, against };
      return { class: "lost write", reason, against, cause: { revision, scope: "store" } };
    };
    add(i, claim === "read" ? "RealTime" : "WriteOrder", explain, claim === "read" && missed === null);
  }
}

/** Of the header of a read at a given revision, kube-apiserver requires only that it is not below that revision. */
function mayHaveOldHeader(history: IndexedHistory, i: number): boolean {
  const call = history.entry(i)?.call;
  if (traitsOf(history.recorded.header).profile !== "kubernetes" || call?.kind !== "range") return false;
  const { revision = 0 } = call;
  return revision > 0 && history.revision(i) >= revision;
}

/**
 * The key's last change up to revision `known`, if the get `i` returned an older state although that change had been
 * acknowledged before the get started. Otherwise null.
 */
function missedWrite(history: IndexedHistory, i: number, known: number): KeyChange | null {
  const { operations } = history;
  if (
    i >= operations.length ||
    !operations.isGet(i) ||
    operations.isConditional(i) ||
    operations.form(i) === "look-back"
  )
    return null;
  const change = history.keyOf(operations.key.get(i)).lastChange(known);
  if (change === null || change.modRevision <= history.revision(i) || change.writer < 0) return null;
  const isAcknowledged = history.outcome(change.writer) === "ok" && history.endNs(change.writer) < history.startNs(i);
  return isAcknowledged && !isSameState(live(change), history.stateRead(i)) ? change : null;
}

/** A serializable read is not older than an earlier response of its member to the same client. */
export function checkMonotonicReads(replay: Replay): void {
  const { history } = replay;
  const sessions = new ClientSessions(history);
  const reads = sessions.responses.filter((i) => history.claim(i) === "witness");
  if (reads.length === 0) return;
  const newSessions = new Set(Array.from(reads, (read) => sessions.sessionOf(read)));
  for (const read of reads) if (!history.isNew(read)) newSessions.delete(sessions.sessionOf(read));
  for (const [session, { hasReadLocally }] of sessions.released) if (hasReadLocally) newSessions.delete(session);
  replay.exercise("serializable", "sessions", newSessions.size);
  for (const read of sortedBy(reads, (i) => history.startNs(i))) {
    const revision = history.revision(read);
    const { revision: least, against } = sessions.boundOf(read);
    if (revision >= least) continue;
    const reason =
      against === undefined
        ? `the store started at revision ${least}`
        : `the client had seen revision ${least} from this member`;
    const missed = missedWrite(history, read, least);
    const explain = (): Explanation => ({
      class: "non-monotonic read",
      reason,
      against,
      context: [missed?.writer ?? -1],
    });
    const deviation = revision >= initialBound(history).revision ? "cached-serializable-reads" : undefined;
    // In a store that was in use, the member may still have lagged behind the writes before the history.
    const mayBeOutside = against === undefined && replay.gaps.olderKeys.isGuessed;
    const proof = { isProven: !mayBeOutside && BY_RECORDS, mayBeOutside };
    const anomaly = { check: "serializable", rule: "Monotonic", source: read, revision } as const;
    replay.anomalies.add({ ...anomaly, ...proof, isHeaderOnly: missed === null, deviation, explain });
  }
}

/** Reports each revision that the store has reached, but that no write in the history can have created. */
export function checkGaps(replay: Replay): void {
  const { history, gaps, classifier } = replay;
  if (replay.unexplained.size === 0) return;
  const highest = { linearizable: 0, lists: 0, serializable: 0, watch: 0, converged: 0 };
  for (let i = 0; i < history.length; i++)
    highest[checkOf(history, i)] = Math.max(highest[checkOf(history, i)], history.revision(i));
  for (const gap of replay.unexplained.values()) {
    const { revision, why, isProven } = gap;
    const pins = gaps.observed.pins.get(revision) ?? [];
    // If a write fits the gap but a watch did not deliver it, the watch check reports the missing event instead.
    if (why === "undelivered" || pins.some(({ key }) => replay.sharedKeys.has(key))) continue;
    const witness = gaps.clock.witnessOf(revision);
    // A pin is a change that some response shows at this revision. Members whose stores have diverged show changes to
    // different keys, so the anomaly names the key that the search's best guess for this gap writes, if there is one.
    const pin = pins.find(({ key }) => gap.changes.some((change) => change.key === key)) ?? pins[0];
    const source = pin?.source ?? (witness < 0 ? (history.writes[history.writesThrough(revision)] as number) : witness);
    // The anomaly belongs to the strictest check whose responses claim that the revision exists.
    const check =
      (["linearizable", "lists", "serializable"] as const).find((one) => highest[one] >= revision) ?? "watch";
    const rule = check === "watch" ? "Reliable" : "Revisions";
    replay.anomalies.add({
      check,
      rule,
      source,
      revision,
      key: pin?.key,
      isProven,
      mayBeOutside: !isProven && gaps.outside.mayAffectGap(revision),
      deviation: pin === undefined && !declares(history.recorded.header, "revision-gaps") ? "revision-gaps" : undefined,
      explain: () => classifier.gap(gap, pin?.key),
    });
  }
}
