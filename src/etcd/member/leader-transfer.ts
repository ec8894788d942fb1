/** Tracks pending leadership transfers until the target becomes leader or the request times out. */
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Clock } from "../../env/clock.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Loop } from "./loop.ts";

interface Waiting {
  readonly target: MemberId;
  readonly deadlineMs: number;
  /**
   * True for a transfer before shutdown: any new leader completes it, and it fails as soon as the target is
   * unreachable.
   */
  readonly isShutdown: boolean;
  readonly end: (error: EtcdError | null) => void;
}

const WAITING_MAX = 64;

export class LeaderTransfers {
  readonly #loop: Pick<Loop, "status" | "step">;
  readonly #clock: Clock;
  #waiting: Waiting[] = [];

  constructor(loop: Pick<Loop, "status" | "step">, clock: Clock) {
    this.#loop = loop;
    this.#clock = clock;
  }

  /** Starts a transfer. Resolves with null once `target` is the leader, or with an error. */
  begin(target: MemberId, timeoutMs: number, isShutdown: boolean): Promise<EtcdError | null> {
    this.#loop.step({ kind: "transfer", target });
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    if (this.#waiting.length >= WAITING_MAX) return Promise.resolve(ETCD_ERRORS.tooManyRequests);
    return new Promise((end) => this.#waiting.push({ target, deadlineMs, isShutdown, end }));
  }

  /**
   * Transfers leadership to the live voter with the most complete log. Does nothing unless this member is the leader.
   */
  async beforeShutdown(timeoutMs: number): Promise<void> {
    const { role, peers, configuration } = this.#loop.status;
    if (role !== "leader") return;
    const voters = peers.filter(({ id, isLive }) => isLive && configuration.voters.includes(id));
    const furthest = Math.max(...voters.map(({ match }) => match));
    const target = voters.find(({ match }) => match === furthest);
    if (target !== undefined) await this.begin(target.id, timeoutMs, true);
  }

  /** Completes the transfers that this leader change satisfies. `leader` is 0 while no leader is known. */
  leaderChanged(leader: MemberId): void {
    this.#end(({ target, isShutdown }) => target === leader || (isShutdown && leader !== NO_MEMBER), null);
  }

  unreachable(peer: MemberId): void {
    this.#end(({ target, isShutdown }) => isShutdown && target === peer, ETCD_ERRORS.timeoutLeaderTransfer);
  }

  expire(nowMs: number): void {
    this.#end(({ deadlineMs }) => deadlineMs <= nowMs, ETCD_ERRORS.timeoutLeaderTransfer);
  }

  stop(): void {
    this.#end(() => true, ETCD_ERRORS.stopped);
  }

  #end(isOver: (waiting: Waiting) => boolean, error: EtcdError | null): void {
    if (this.#waiting.length === 0) return;
    const over = this.#waiting.filter(isOver);
    this.#waiting = this.#waiting.filter((waiting) => !over.includes(waiting));
    for (const { end } of over) end(error);
  }
}
