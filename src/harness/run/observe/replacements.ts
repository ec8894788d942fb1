/**
 * Records the members of an external cluster that an operator has replaced at the same address. Without such a record,
 * the new member's id is an anomaly. A run in epochs needs it before that anomaly settles, and not only at the end.
 */
import { setTimeout as delay } from "node:timers/promises";
import { hex } from "../../../base/ids.ts";
import type { ExternalCluster } from "../../cluster/external-cluster.ts";
import type { RunEvent } from "../../model/events.ts";

const POLL_INTERVAL_MS = 1000;

interface ReplacementWatchOptions {
  readonly cluster: Pick<ExternalCluster, "nameOfId" | "memberLists">;
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
}

interface IdChange {
  readonly member: string;
  readonly formerId: bigint;
  readonly memberId: bigint;
}

/** Sends no request until a member has reported a second id. Looks once more after `signal` has aborted. */
export async function watchReplacements(
  { cluster, nowNs, record }: ReplacementWatchOptions,
  signal: AbortSignal,
): Promise<void> {
  const confirmed = new Set<bigint>();
  do {
    await delay(POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    const changes = idChanges(cluster.nameOfId).filter(({ memberId }) => !confirmed.has(memberId));
    if (changes.length === 0) continue;
    const lists = Object.values(await cluster.memberLists()).filter((ids) => ids !== null);
    for (const { member, formerId, memberId } of changes) {
      // One list may be stale, and a member that is wrong about its id may be wrong about the list too.
      const agreeing = lists.filter((ids) => ids.includes(memberId) && !ids.includes(formerId));
      if (agreeing.length <= lists.length / 2) continue;
      confirmed.add(memberId);
      record({ atNs: nowNs(), kind: "member-replaced", member, formerId: hex(formerId), memberId: hex(memberId) });
    }
  } while (!signal.aborted);
}

/** The map has the ids in the order in which the polls for the leader first saw them. */
function idChanges(nameOfId: ReadonlyMap<bigint, string>): readonly IdChange[] {
  const latest = new Map<string, bigint>();
  return [...nameOfId].flatMap(([memberId, member]) => {
    const formerId = latest.get(member);
    latest.set(member, memberId);
    return formerId === undefined ? [] : { member, formerId, memberId };
  });
}
