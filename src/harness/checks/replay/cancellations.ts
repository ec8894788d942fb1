/**
 * Checks the watches that a member ends as compacted. A client must then list everything again, so the member may do
 * that only if a compaction has removed a revision that the watch still needs.
 *
 * The boundary is that of Go etcd's mvcc package, which cancels an unsynced watcher whose `minRev` is below the compact
 * revision. Each event that it sends, or holds for a victim, moves `minRev` past that event. A progress notification or
 * a write of other keys does not. So after a snapshot, which makes all watchers unsynced, etcd may cancel an idle watch
 * that has missed nothing, and only events can prove a cancellation wrong.
 */
import { ETCD_MESSAGES } from "../../model/etcd-errors.ts";
import type { WatcherRecord } from "../../model/history.ts";
import { declares } from "../../model/store-traits.ts";
import { BY_RECORDS } from "../gaps/proven.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Session } from "../index/watch-sessions.ts";
import type { AnomalySource, Explanation } from "./anomaly.ts";
import type { Compactions } from "./compactions.ts";
import { stateErrorOf } from "./errors.ts";
import type { Replay } from "./replay.ts";

type Notice = Session["notices"][number];

/** The oldest revision that a watch may still need. */
interface Need {
  readonly revision: number;
  /** What shows that, if it is not just the watch's start. */
  readonly proof?: { readonly reason: string; readonly against?: AnomalySource };
}

const NOT_REMOVED = "no compaction had removed the watch's revisions";

/** Does nothing unless the notice ends a watch as compacted. */
export function checkCancellation(replay: Replay, compactions: Compactions, session: Session, notice: Notice): void {
  const { record } = notice;
  if (!claimsCompaction(record)) return;
  const need = needOf(replay.history, session, notice);
  // Without a compact revision, the claim is that of the least compaction that would justify it.
  const compacted = record.compactRevision || need.revision + 1;
  const isNeeded = need.revision < compacted;
  const isCompacted = compactions.mayHaveReached(compacted, record.atNs);
  if (isNeeded && isCompacted) {
    replay.losses.push({ check: "watch", source: record, revision: compacted, atNs: record.atNs });
    return;
  }
  const isInvented = isNeeded && record.compactRevision !== undefined;
  const explain = (): Explanation => ({
    class: "wrong cancellation",
    reason: NOT_REMOVED,
    ...(isInvented ? {} : need.proof),
  });
  const { revision } = record;
  // The watch's own events and the recorded compactions decide this, and the log plays no part.
  const anomaly = {
    check: "watch",
    rule: "Resumable",
    source: record,
    revision,
    isProven: BY_RECORDS,
    explain,
  } as const;
  const existed = compacted <= replay.gaps.clock.revisionBefore(record.atNs);
  if (isCompacted && compacted > 0) replay.anomalies.add({ ...anomaly, deviation: "shared-watches" });
  else if (isNeeded && existed && !compactions.hasOwn)
    replay.anomalies.add({ ...anomaly, deviation: "own-compaction" });
  else replay.anomalies.add(anomaly);
}

/** Go's client reports the same error for a compact revision, and for etcd's message as a reason or a status. */
function claimsCompaction({ what, revision, reason, compactRevision }: WatcherRecord): boolean {
  if (compactRevision) return true;
  // etcd refuses a negative start revision with that message.
  const isEnd = (what === "closed" || what === "refused") && revision >= 0;
  return isEnd && stateErrorOf(reason) === ETCD_MESSAGES.compacted;
}

function needOf(history: IndexedHistory, session: Session, { record, eventsBefore }: Notice): Need {
  // grpc-proxy moves a watch to the stream of another that is further behind, and cancels all watches of a stream.
  if (declares(history.recorded.header, "shared-watches")) return { revision: 0 };
  // A refusal is about a new watch, and not about the session that it follows.
  if (record.what === "refused") {
    if (record.revision !== 0) return { revision: record.revision };
    return { revision: Number.POSITIVE_INFINITY, proof: { reason: "a watch from now needs no history" } };
  }
  const { opened, start, events, past } = session;
  const row = events[eventsBefore - 1];
  const delivered = row === undefined ? past?.lastEvent : history.events.revision.get(row);
  // etcd registers a watch from now before it reads the revision for the confirmation, so a write in between leaves
  // `minRev` at that revision. Allowing more would excuse a store that cancels such watches for earlier compactions.
  if (delivered === undefined && opened?.fromNow) return { revision: start - 1 };
  if (delivered === undefined || delivered < start) return { revision: start };
  const reason = `it had received revision ${delivered}, and no later one was compacted`;
  const against = row === undefined ? (opened ?? -1) : history.eventIndex(row);
  return { revision: delivered + 1, proof: { reason, against } };
}
