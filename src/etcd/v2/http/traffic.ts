/** Measures a member's append messages for `/v2/stats`, by wrapping its transport. */
import type { LogIndex, MemberId } from "../../../base/ids.ts";
import { Queue } from "../../../base/queue.ts";
import { withMethods } from "../../../base/with-methods.ts";
import type { Clock } from "../../../env/clock.ts";
import type { ClusterTransport } from "../../../env/transport.ts";
import type { Message } from "../../model.ts";
import { sizeOf } from "../../peer/wire.ts";

/** As in etcd, a rate is taken over this many messages, and lapses after a second without one. */
const RATE_MESSAGES = 200;
const RATE_IDLE_MS = 1000;

/** The appends in one direction. */
export class Appends {
  count = 0;
  readonly #recent = new Queue<{ readonly atMs: number; readonly bytes: number }>();
  #recentBytes = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  add(bytes: number, nowMs: number): void {
    this.count++;
    const kept = nowMs - this.#lastMs > RATE_IDLE_MS ? 0 : RATE_MESSAGES - 1;
    while (this.#recent.length > kept) this.#recentBytes -= this.#recent.shift()?.bytes ?? 0;
    this.#recent.push({ atMs: nowMs, bytes });
    this.#recentBytes += bytes;
    this.#lastMs = nowMs;
  }

  /** Messages and bytes per second, or null if there are too few recent messages. */
  rates(nowMs: number): { readonly messages: number; readonly bytes: number } | null {
    const seconds = (this.#lastMs - (this.#recent.first?.atMs ?? this.#lastMs)) / 1000;
    if (nowMs - this.#lastMs > RATE_IDLE_MS || !(seconds > 0)) return null;
    return { messages: this.#recent.length / seconds, bytes: this.#recentBytes / seconds };
  }
}

/** The appends to one follower. The latency is from sending to the acknowledgement, sampled one append at a time. */
export class FollowerStats {
  readonly counts = { fail: 0, success: 0 };
  readonly latency = { current: 0, average: 0, standardDeviation: 0, minimum: 0, maximum: 0 };
  #timed: { readonly index: number; readonly sentMs: number } | null = null;
  #samples = 0;
  /** The sum of squared deviations from the average (Welford's method). */
  #squares = 0;

  sent(lastIndex: number, nowMs: number): void {
    this.#timed ??= { index: lastIndex, sentMs: nowMs };
  }

  acknowledged(index: LogIndex, nowMs: number): void {
    this.counts.success++;
    if (this.#timed === null || index < this.#timed.index) return;
    const { latency } = this;
    const ms = nowMs - this.#timed.sentMs;
    this.#timed = null;
    const deviation = ms - latency.average;
    latency.average += deviation / ++this.#samples;
    this.#squares += deviation * (ms - latency.average);
    latency.standardDeviation = Math.sqrt(this.#squares / this.#samples);
    latency.current = ms;
    latency.minimum = this.#samples === 1 ? ms : Math.min(latency.minimum, ms);
    latency.maximum = Math.max(latency.maximum, ms);
  }

  failed(): void {
    this.counts.fail++;
    this.#timed = null;
  }
}

export class Traffic {
  readonly sent: Appends = new Appends();
  readonly received: Appends = new Appends();
  readonly #clock: Clock;
  #followers = new Map<MemberId, FollowerStats>();
  /** The term of the latest append sent. The followers' statistics start again with each leadership. */
  #term = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get followers(): ReadonlyMap<MemberId, FollowerStats> {
    return this.#followers;
  }

  /** Returns a transport that behaves like `transport`, and is measured. */
  observe(transport: ClusterTransport<Message>): ClusterTransport<Message> {
    return withMethods(transport, {
      setPeers: (peers, removed) => {
        this.#followers = new Map([...peers.keys()].map((id) => [id, this.#followers.get(id) ?? new FollowerStats()]));
        transport.setPeers(peers, removed);
      },
      send: (to, messages) => {
        for (const message of messages) if (message.kind === "append") this.#sending(message);
        transport.send(to, messages);
      },
      receive: (handler) =>
        transport.receive({
          ...handler,
          messages: (from, messages) => {
            for (const message of messages) this.#receiving(message);
            handler.messages(from, messages);
          },
          unreachable: (peer) => {
            this.#followers.get(peer)?.failed();
            handler.unreachable(peer);
          },
        }),
    });
  }

  #sending(message: Extract<Message, { readonly kind: "append" }>): void {
    const { to, term, previousIndex, entries } = message;
    if (term !== this.#term) for (const id of this.#followers.keys()) this.#followers.set(id, new FollowerStats());
    this.#term = term;
    const nowMs = this.#clock.monotonicMs();
    this.sent.add(sizeOf(message), nowMs);
    if (entries.length > 0) this.#followers.get(to)?.sent(previousIndex + entries.length, nowMs);
  }

  #receiving(message: Message): void {
    if (message.kind === "append") this.received.add(sizeOf(message), this.#clock.monotonicMs());
    else if (message.kind === "append-response" && message.rejected === null)
      this.#followers.get(message.from)?.acknowledged(message.index, this.#clock.monotonicMs());
  }
}
