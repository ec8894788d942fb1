/** Pairs the events of each fault. */
import type { RunEvent } from "./events.ts";

/** The period in which a fault was active. */
export interface FaultSpan {
  readonly name: string;
  readonly members: readonly string[];
  readonly fromNs: number;
  /** When the fault healed; null if it never did. */
  readonly toNs: number | null;
}

/** One span for each injection, in the order of `events`, which must be sorted by time. */
export function faultSpans(events: readonly RunEvent[]): readonly FaultSpan[] {
  return timedInjections(events).map(spanOf);
}

export function spanOf({ injection: { fault, members }, startNs, endNs }: TimedInjection): FaultSpan {
  return { name: fault, members, fromNs: startNs, toNs: endNs === Infinity ? null : endNs };
}

/** An injection, and the time until its heal, which may be never. */
export interface TimedInjection {
  readonly injection: Extract<RunEvent, { kind: "fault-injected" }>;
  readonly startNs: number;
  readonly endNs: number;
  /** When the heal began, which was complete at `endNs`. */
  readonly healBeganNs: number;
}

/** Like `faultSpans`, for callers that need to know what each fault did. */
export function timedInjections(events: readonly RunEvent[]): readonly TimedInjection[] {
  const injections: TimedInjection[] = [];
  const nextHeals = new Map<string, { readonly atNs: number; readonly sinceNs?: number }>();
  for (const event of events.toReversed()) {
    if (event.kind === "fault-healed") nextHeals.set(event.fault, event);
    if (event.kind !== "fault-injected") continue;
    const { atNs: endNs = Infinity, sinceNs: healBeganNs = endNs } = nextHeals.get(event.fault) ?? {};
    injections.push({ injection: event, startNs: event.atNs, endNs, healBeganNs });
  }
  return injections.reverse();
}

/** When the last fault that has healed, or the silence of TCP after it, ends. Null if none has healed. */
export function lastEffectNs(events: readonly RunEvent[]): number | null {
  const ends = events.flatMap((event) => (event.kind === "fault-healed" ? event.atNs + (event.silenceNs ?? 0) : []));
  return ends.length === 0 ? null : ends.reduce((latest, endNs) => Math.max(latest, endNs));
}
