/**
 * Leadership transfer (Raft dissertation, section 3.10). The leader stops accepting proposals, brings the target's log
 * up to date, and sends it TimeoutNow. It stays leader until it sees a later term, and aborts the transfer after one
 * election timeout.
 */
import { assert } from "../../base/assert.ts";
import { type LogIndex, type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Replication } from "./replication.ts";
import type { RaftState } from "./state.ts";

export class Transfer {
  readonly #state: RaftState;
  readonly #replication: Replication;
  readonly #electionTicks: number;
  #target: MemberId = NO_MEMBER;
  #ticks = 0;
  #isTimeoutNowSent = false;

  constructor(state: RaftState, replication: Replication, electionTicks: number) {
    this.#state = state;
    this.#replication = replication;
    this.#electionTicks = electionTicks;
  }

  /** The target of the transfer in progress, or 0. */
  get target(): MemberId {
    return this.#target;
  }

  /** Starts a transfer, replacing any in progress. Ignored unless `target` is another voter. Leader only. */
  begin(target: MemberId): void {
    const { role, id, voters } = this.#state;
    assert(role === "leader", "only a leader transfers leadership", { role });
    if (target === id || target === this.#target || !voters.includes(target)) return;
    this.#target = target;
    this.#ticks = 0;
    this.#isTimeoutNowSent = false;
  }

  end(): void {
    this.#target = NO_MEMBER;
  }

  tick(): void {
    this.#ticks++;
    if (this.#ticks >= this.#electionTicks) this.end();
  }

  /** Called at the end of a turn: sends TimeoutNow once the target has caught up. */
  flush(): void {
    if (this.#target === NO_MEMBER || this.#isTimeoutNowSent) return;
    assert(this.#state.voters.includes(this.#target), "members do not change during a transfer");
    this.#isTimeoutNowSent = this.#trySendTimeoutNow(this.#target);
  }

  /** For a leader that was removed: sends TimeoutNow to the first voter that is up to date, if any. */
  leave(): void {
    for (const voter of this.#state.voters) if (this.#trySendTimeoutNow(voter)) return;
  }

  #trySendTimeoutNow(target: MemberId): boolean {
    const { log, mutationPoints, outbox } = this.#state;
    const match = this.#replication.progress.get(target)?.match ?? (0 as LogIndex);
    if (!mutationPoints.transferReady(match, log.lastIndex)) return false;
    outbox.messages.push({ kind: "timeout-now", ...this.#state.address(target) });
    return true;
  }
}
