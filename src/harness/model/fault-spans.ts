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
