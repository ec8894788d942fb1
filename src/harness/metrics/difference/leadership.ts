/** Who led during a part of a run, and whether that makes the work of two runs unlike. */
import type { RunEvent } from "../../model/events.ts";
import { siteOf, type Topology } from "../../model/topology.ts";
import { overlapNs, type Span } from "../intervals.ts";
import { SpanIndex } from "../span-index.ts";

export interface Leadership {
  /** The member that led for the longest time. Null if none was seen to lead. */
  readonly member: string | null;
  /** Its site. Null without a topology. */
  readonly site: string | null;
  /** How often another member took over. */
  readonly changes: number;
}

/** A member counts as the leader until the next one is seen. `spans` must be sorted by their starts. */
export function leadershipIn(events: readonly RunEvent[], spans: readonly Span[], topology?: Topology): Leadership {
  const leaders = events
    .flatMap((event) => (event.kind === "leader" ? [event] : []))
    .filter(({ member }, i, all) => member !== all[i - 1]?.member);
  const ledNs = new Map<string, number>();
  let changes = 0;
  const index = new SpanIndex(spans);
  for (const [i, { member, atNs }] of leaders.entries()) {
    const term = { startNs: atNs, endNs: leaders[i + 1]?.atNs ?? Infinity };
    for (const span of index.near([term])) {
      const sharedNs = overlapNs(span, term);
      if (sharedNs === 0) continue;
      ledNs.set(member, (ledNs.get(member) ?? 0) + sharedNs);
      if (i > 0 && atNs >= span.startNs) changes++;
    }
  }
  const member = [...ledNs].sort((x, y) => y[1] - x[1])[0]?.[0] ?? null;
  return { member, site: member === null || topology === undefined ? null : siteOf(topology, member), changes };
}

/** Why the work is unlike, or null. Members of one site are interchangeable, so the leader's name does not matter. */
export function unlikeLeadership(a: Leadership, b: Leadership): string | null {
  if (a.member === null || b.member === null) return null;
  if (a.site !== null && b.site !== null && a.site !== b.site)
    return `the leader was in ${a.site} for A and in ${b.site} for B`;
  if (a.changes > 0 !== b.changes > 0) return `the leader changed only in ${a.changes > 0 ? "A" : "B"}`;
  return null;
}
