/**
 * Sends the heartbeats of a ReadIndex round only to as many followers as a quorum needs, namely those that answered
 * first lately. The others get theirs if the round is still unconfirmed after a short delay: a hedged request (Dean and
 * Barroso, "The Tail at Scale", 2013). Every follower that is spared saves two wake-ups.
 *
 * To Raft this is a network that delays or loses some heartbeats, so it cannot affect safety.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { Configuration, ImmediateMessage, Message } from "../model.ts";

type Heartbeat = Extract<ImmediateMessage, { readonly kind: "heartbeat" }>;

/** The longest that a slow or dead follower delays a read. */
const HEDGE_MS = 2;

interface Follower {
  readonly id: MemberId;
  /** The newest round that it has acknowledged. */
  answered: number;
  /** The highest commit index in any message for it. */
  commit: number;
  /** The latest heartbeat that was held back, which supersedes earlier ones. */
  held: Heartbeat | null;
}

export class ReadHedge {
  readonly #clock: Clock;
  readonly #send: (messages: readonly ImmediateMessage[]) => void;
  /** The other voters, in the order in which they acknowledged the newest rounds. */
  #followers: Follower[] = [];
  /** How many of them form a quorum with the leader. */
  #needed = 0;
  #term = 0;
  #configuration: Configuration | null = null;
  #timer: Timer | null = null;

  /** `send` receives the heartbeats whose delay has elapsed. */
  constructor(clock: Clock, send: (messages: readonly ImmediateMessage[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /**
   * Returns the messages to send now, in order. Periodic heartbeats (`isTick`) are never held, and neither is one that
   * brings a new commit index.
   */
  hold(messages: readonly ImmediateMessage[], current: Configuration, isTick: boolean): readonly ImmediateMessage[] {
    return messages.filter((message) => {
      if (message.kind !== "heartbeat" && message.kind !== "append") return true;
      if (message.term !== this.#term || current !== this.#configuration) this.#reset(message, current);
      const rank = this.#rankOf(message.to);
      const follower = this.#followers[rank];
      if (follower === undefined) return true;
      const isNews = message.commit > follower.commit;
      if (isNews) follower.commit = message.commit;
      if (message.kind === "append") return true;
      follower.held = isTick || isNews || rank < this.#needed ? null : message;
      if (follower.held === null) return true;
      this.#timer ??= this.#clock.after(HEDGE_MS, () => this.#flush());
      return false;
    });
  }

  /** Call for every heartbeat response. */
  answered({ from, term, readRound }: Extract<Message, { readonly kind: "heartbeat-response" }>): void {
    const followers = this.#followers;
    let rank = this.#rankOf(from);
    const follower = followers[rank];
    if (follower === undefined || term !== this.#term || readRound <= follower.answered) return;
    follower.answered = readRound;
    for (; rank > 0 && (followers[rank - 1] as Follower).answered < readRound; rank--)
      followers[rank] = followers[rank - 1] as Follower;
    followers[rank] = follower;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#followers = [];
  }

  #rankOf(id: MemberId): number {
    return this.#followers.findIndex((follower) => follower.id === id);
  }

  #reset({ from: leader, term }: ImmediateMessage, configuration: Configuration): void {
    this.#sendUnconfirmed();
    const { voters } = configuration;
    this.#term = term;
    this.#configuration = configuration;
    this.#followers = voters.filter((id) => id !== leader).map((id) => ({ id, answered: 0, commit: 0, held: null }));
    this.#needed = Math.floor(voters.length / 2) + (voters.includes(leader) ? 0 : 1);
  }

  #flush(): void {
    this.#timer = null;
    this.#sendUnconfirmed();
  }

  #sendUnconfirmed(): void {
    const confirmed = this.#followers[this.#needed - 1]?.answered ?? 0;
    const due: Heartbeat[] = [];
    for (const follower of this.#followers) {
      if (follower.held !== null && follower.held.readRound > confirmed) due.push(follower.held);
      follower.held = null;
    }
    if (due.length > 0) this.#send(due);
  }
}
