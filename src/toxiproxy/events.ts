/** A bounded log of proxy events, served at /x/events. Shopify's server has no equivalent. */
import type { Clock } from "../env/clock.ts";
import type { ToxicJson } from "./toxic.ts";

export type ProxyEvent = { readonly proxy: string } & (
  | { readonly kind: "proxy-started"; readonly listen: string; readonly upstream: string }
  | { readonly kind: "proxy-start-failed"; readonly listen: string; readonly error: string }
  | { readonly kind: "proxy-stopped" | "proxy-removed" | "stalled" | "resumed" }
  | { readonly kind: "toxic-added" | "toxic-updated" | "toxic-removed"; readonly toxic: ToxicJson }
  | {
      readonly kind: "connection-opened";
      readonly connection: number;
      readonly client: string;
      /** The names of the toxics that are active on this connection, as decided by their toxicity. */
      readonly active: readonly string[];
    }
  | { readonly kind: "dial-failed"; readonly connection: number; readonly error: string }
  | {
      readonly kind: "connection-closed";
      readonly connection: number;
      /** Bytes read from the client (upstream) and from the server (downstream). */
      readonly upstreamBytes: number;
      readonly downstreamBytes: number;
    }
);

/** `seq` counts from 1 without gaps. */
export type LoggedEvent = ProxyEvent & { readonly seq: number; readonly atMs: number };

export interface EventsPage {
  readonly events: readonly LoggedEvent[];
  /** The sequence number of the newest event. Pass it as `after` in the next request. */
  readonly last: number;
  /** Number of requested events that have already been evicted. */
  readonly dropped: number;
}

const EVENTS_MAX = 10_000;

/** Keeps the latest `EVENTS_MAX` events of all proxies. */
export class EventLog {
  readonly #clock: Clock;
  readonly #listener: (event: LoggedEvent) => void;
  /** A ring buffer: event `seq` is at `seq % EVENTS_MAX`. */
  readonly #ring: LoggedEvent[] = [];
  #last = 0;

  constructor(clock: Clock, listener: (event: LoggedEvent) => void = () => undefined) {
    this.#clock = clock;
    this.#listener = listener;
  }

  add(event: ProxyEvent): void {
    this.#last++;
    const logged: LoggedEvent = { seq: this.#last, atMs: Math.round(this.#clock.wallMs()), ...event };
    this.#ring[this.#last % EVENTS_MAX] = logged;
    this.#listener(logged);
  }

  /** The retained events with a sequence number above `after`, oldest first. */
  since(after: number): EventsPage {
    const oldest = Math.max(1, this.#last - EVENTS_MAX + 1);
    const from = Math.max(oldest, after + 1);
    const events: LoggedEvent[] = [];
    for (let seq = from; seq <= this.#last; seq++) events.push(this.#ring[seq % EVENTS_MAX] as LoggedEvent);
    return { events, last: this.#last, dropped: Math.max(0, oldest - after - 1) };
  }
}
