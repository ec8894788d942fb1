/**
 * Briefly delays a leader's empty appends, which only carry a new commit index. Under load the next real append carries
 * it a moment later, and the follower then applies while it syncs that append rather than while the leader responds to
 * its clients. A delayed message is sent only if no append has superseded it. A follower that forwarded a proposal gets
 * the commit index at once, because its clients are waiting, and so does one that is being sent a read index.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { Configuration, ImmediateMessage } from "../model.ts";

const WAIT_MS = 1;

export class CommitCoalescer {
  readonly #clock: Clock;
  readonly #send: (messages: readonly ImmediateMessage[]) => void;
  /** The latest delayed commit update (an empty append) for each peer, which supersedes earlier ones. */
  readonly #waiting = new Map<MemberId, ImmediateMessage>();
  readonly #urgent = new Set<MemberId>();
  #timer: Timer | null = null;

  /** `send` receives the messages whose delay has elapsed. */
  constructor(clock: Clock, send: (messages: readonly ImmediateMessage[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Notes that `peer` forwarded a proposal, so that its next commit update is not delayed. */
  forwarded(peer: MemberId): void {
    this.#urgent.add(peer);
  }

  /**
   * Returns the messages to send now, in order. Messages to removed members are never delayed: their connection is
   * about to close.
   */
  hold(messages: readonly ImmediateMessage[], { voters, learners }: Configuration): readonly ImmediateMessage[] {
    const now = messages.filter((message) => {
      if (message.kind !== "append") return true;
      const { to, entries } = message;
      if (entries.length === 0 && !this.#urgent.delete(to) && (voters.includes(to) || learners.includes(to))) {
        this.#waiting.set(to, message);
        this.#timer ??= this.#clock.after(WAIT_MS, () => this.#flush());
        return false;
      }
      this.#waiting.delete(to);
      return true;
    });
    if (this.#waiting.size === 0) return now;
    for (const { kind, to } of messages) {
      const update = kind === "read-index-response" ? this.#waiting.get(to) : undefined;
      if (update === undefined) continue;
      this.#waiting.delete(to);
      now.push(update);
    }
    return now;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#waiting.clear();
  }

  #flush(): void {
    this.#timer = null;
    const messages = [...this.#waiting.values()];
    this.#waiting.clear();
    if (messages.length > 0) this.#send(messages);
  }
}
