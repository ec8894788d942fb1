/**
 * etcd's corruption check: compares the members' hashes of their data up to one revision. Members that have a different
 * compact revision, or do not respond, are skipped until the next check.
 */
import { hex, type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { Trace } from "../../env/trace.ts";
import { AlarmAction, AlarmRequest, AlarmType, type HashKVResponse } from "../../proto/gen/etcdserverpb.ts";
import { type EtcdError, isEtcdError } from "../errors.ts";
import type { Member } from "../member/member.ts";
import type { ClusterMember } from "../model.ts";
import type { KvService } from "./kv.ts";

export interface CorruptionCheckOptions {
  readonly member: Member;
  readonly requests: Pick<KvService, "alarm" | "hashOwn">;
  readonly clock: Clock;
  readonly trace: Trace;
  /** Fetches a peer's hash at a revision, once the peer has applied it. Resolves with null on timeout. */
  readonly fetchHash: (peer: ClusterMember, revision: number) => Promise<Hash | null>;
}

/** Polling interval while waiting for a revision to be applied. */
const POLL_MS = 20;

type Hash = Pick<HashKVResponse, "hash" | "compactRevision">;

/**
 * Returns the members whose hash differs from the majority's, or `[NO_MEMBER]` if hashes differ and none has a
 * majority.
 */
export function corruptMembers(hashes: ReadonlyMap<MemberId, number>, members: number): readonly MemberId[] {
  const distinct = new Set(hashes.values());
  if (distinct.size <= 1) return [];
  const countOf = (candidate: number): number => [...hashes.values()].filter((hash) => hash === candidate).length;
  const majority = [...distinct].find((candidate) => 2 * countOf(candidate) > members);
  return majority === undefined ? [NO_MEMBER] : [...hashes].flatMap(([id, hash]) => (hash === majority ? [] : [id]));
}

export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions;
  readonly #timers = new Set<Timer>();
  #isStopped = false;

  constructor(options: CorruptionCheckOptions) {
    this.#options = options;
  }

  /**
   * Returns this member's hash at `revision` for a peer. Waits up to the request timeout for that revision to be
   * applied.
   */
  async hashForPeer(revision: number): Promise<HashKVResponse | EtcdError> {
    const { member, requests, clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + member.requestTimeoutMs;
    while (member.store.revision < revision && clock.monotonicMs() < deadlineMs)
      await new Promise<void>((resolve) => void clock.after(POLL_MS, resolve));
    return requests.hashOwn(revision);
  }

  /** Whether any peer's hash differs from this member's. */
  async differs(): Promise<boolean> {
    const found = await this.#compare();
    return found !== null && new Set(found.values()).size > 1;
  }

  /**
   * Compares all members every `everyMs` while leader, and raises CORRUPT alarms. With `afterCompactions`, only after a
   * new compaction.
   */
  watch(everyMs: number, afterCompactions: boolean): void {
    const { clock, member } = this.#options;
    let compared = member.store.compactedRevision;
    const check = async (): Promise<void> => {
      const { compactedRevision } = member.store;
      if (member.status.role === "leader" && !(afterCompactions && compactedRevision === compared)) {
        const found = await this.#compare();
        if (found !== null) await this.#raiseAlarms(found);
        if (found?.size === member.members.list().length) compared = compactedRevision;
      }
      wait();
    };
    const wait = (): void => {
      if (this.#isStopped) return;
      const timer = clock.after(everyMs, () => {
        this.#timers.delete(timer);
        void check();
      });
      this.#timers.add(timer);
    };
    wait();
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
  }

  /** Returns the comparable hashes by member, including this member's own, or null if its own is unavailable. */
  async #compare(): Promise<ReadonlyMap<MemberId, number> | null> {
    const { member, requests, fetchHash, trace } = this.#options;
    const own = await requests.hashOwn(0);
    if (isEtcdError(own)) return null;
    const self = member.status.identity.member;
    const peers = member.members.list().filter(({ id }) => id !== self);
    const answers = await Promise.all(peers.map((peer) => fetchHash(peer, own.hashRevision)));
    const hashes = new Map([[self, own.hash]]);
    for (const [i, response] of answers.entries()) {
      const { id } = peers[i] as ClusterMember;
      if (response?.compactRevision === own.compactRevision) hashes.set(id, response.hash);
      else trace.warn("a member's data cannot be compared now", { "remote-peer-id": hex(id) });
    }
    trace.info("compared the members' data", { revision: own.hashRevision, members: hashes.size });
    return hashes;
  }

  async #raiseAlarms(hashes: ReadonlyMap<MemberId, number>): Promise<void> {
    const { member, requests, trace } = this.#options;
    for (const memberId of corruptMembers(hashes, member.members.list().length)) {
      const shown = Object.fromEntries([...hashes].map(([id, hash]) => [hex(id), hash]));
      trace.error("found data inconsistency with peers", { "corrupted-member-id": hex(memberId), hashes: shown });
      const alarm = { action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.CORRUPT };
      await requests.alarm(AlarmRequest.create(alarm));
    }
  }
}
