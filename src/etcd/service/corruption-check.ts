/**
 * Whether the members hold the same, as etcd finds out: by the hash of everything up to one revision. What was compacted at another
 * revision cannot be compared, and who does not answer is passed over: it may be right the next time.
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
  /** Another member's hash at a revision, once it has come that far; null when there is none in time. */
  readonly fetchHash: (peer: ClusterMember, revision: number) => Promise<Hash | null>;
}

/** Between two looks whether a revision has come. */
const POLL_MS = 20;

type Hash = Pick<HashKVResponse, "hash" | "compactRevision">;

/** Who is not of the majority's opinion; `NO_MEMBER` when there is no majority to believe. None: nobody differs. */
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

  /** What another member is told that asks for this one's hash at a revision: once it has been applied here, or it is too late. */
  async hashForPeer(revision: number): Promise<HashKVResponse | EtcdError> {
    const { member, requests, clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + member.requestTimeoutMs;
    while (member.store.revision < revision && clock.monotonicMs() < deadlineMs)
      await new Promise<void>((resolve) => void clock.after(POLL_MS, resolve));
    return requests.hashOwn(revision);
  }

  /** Whether another member holds something else. */
  async differs(): Promise<boolean> {
    const found = await this.#compare();
    return found !== null && new Set(found.values()).size > 1;
  }

  /** As long as this member leads it compares all of them so often, and tells the cluster. `afterCompactions`: only when there was one. */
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

  /** The hashes that can be compared, this member's own among them; null: it has none now. */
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
