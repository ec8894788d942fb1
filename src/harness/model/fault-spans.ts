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

export function faultSpans(events: readonly RunEvent[]): readonly FaultSpan[] {
  return events.flatMap((event) => {
    if (event.kind !== "fault-injected") return [];
    const { fault, members, atNs } = event;
    const healed = events.find((each) => each.kind === "fault-healed" && each.fault === fault && each.atNs >= atNs);
    return [{ name: fault, members, fromNs: atNs, toNs: healed?.atNs ?? null }];
  });
}
