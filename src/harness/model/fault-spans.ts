/** Pairs the events of each fault, and finds the one that preceded a moment. */
import type { RunEvent } from "./events.ts";
import { formatRoughDuration } from "./format.ts";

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
  const spans: FaultSpan[] = [];
  const nextHealsNs = new Map<string, number>();
  for (const event of events.toReversed()) {
    if (event.kind === "fault-healed") nextHealsNs.set(event.fault, event.atNs);
    if (event.kind !== "fault-injected") continue;
    const { fault, members, atNs } = event;
    spans.push({ name: fault, members, fromNs: atNs, toNs: nextHealsNs.get(fault) ?? null });
  }
  return spans.reverse();
}

/** An injection, and the time until its heal, which may be never. */
export interface TimedInjection {
  readonly injection: Extract<RunEvent, { kind: "fault-injected" }>;
  readonly startNs: number;
  readonly endNs: number;
}

/** Like `faultSpans`, for callers that need to know what each fault did. */
export function timedInjections(events: readonly RunEvent[]): readonly TimedInjection[] {
  const spans = faultSpans(events);
  return events
    .filter((event) => event.kind === "fault-injected")
    .map((injection, i) => ({ injection, startNs: injection.atNs, endNs: spans[i]?.toNs ?? Infinity }));
}

/** When the last fault that has healed, or the silence of TCP after it, ends. Null if none has healed. */
export function lastEffectNs(events: readonly RunEvent[]): number | null {
  const ends = events.flatMap((event) => (event.kind === "fault-healed" ? event.atNs + (event.silenceNs ?? 0) : []));
  return ends.length === 0 ? null : ends.reduce((latest, endNs) => Math.max(latest, endNs));
}

/** The last injection or heal before some moment. It need not be the cause of what happened then. */
export interface PrecedingFault {
  readonly fault: string;
  readonly step: "began" | "healed";
  readonly elapsedNs: number;
}

/** Null if no fault had begun by `atNs`. `events` must be sorted by time. */
export function precedingFault(events: readonly RunEvent[], atNs: number): PrecedingFault | null {
  const last = events
    .filter((event) => event.kind === "fault-injected" || event.kind === "fault-healed")
    .findLast((event) => event.atNs <= atNs);
  if (last === undefined) return null;
  return { fault: last.fault, step: last.kind === "fault-healed" ? "healed" : "began", elapsedNs: atNs - last.atNs };
}

/** For example "1.3 s after partition-n3 healed". */
export function precedingText({ fault, step, elapsedNs }: PrecedingFault): string {
  return `${formatRoughDuration(elapsedNs)} after ${fault} ${step}`;
}
