/** The rules for what sessions hold: locks, leaderships and service registrations. */

import { formatRoughDuration } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import type { MemberClocks } from "../member-clocks.ts";
import { type Entries, finding } from "./steps.ts";

/** The longest TTL that the workload gives a session. */
const TTL_MAX_NS = 60e9;

/**
 * Whether a session ended in the store before its client knew. The client times the TTL by its own clock, so it may be
 * late by as much as the store's has drifted.
 */
function endedEarly(endedNs: number, knownNs: number, clocks: MemberClocks): boolean {
  return knownNs - endedNs > clocks.driftNs(knownNs - TTL_MAX_NS, knownNs);
}

/** All clients run in the harness's process, so their times are from one clock. */
export function* checkHolds({ hold }: Entries, clocks: MemberClocks): Generator<Finding> {
  for (const [name, holds] of Map.groupBy(hold, (each) => each.name)) {
    const [first, ...later] = holds.toSorted((a, b) => a.startNs - b.startNs);
    if (first === undefined) continue;
    let [longest, highest] = [first, first];
    for (const each of later) {
      if (endedEarly(each.startNs, longest.endNs, clocks)) {
        const early = formatRoughDuration(longest.endNs - each.startNs);
        const text = `Client ${each.client} acquired ${name} ${early} before client ${longest.client} was told to stop.`;
        yield finding("MutualExclusion", "two holders", text, each, longest);
      }
      if (each.fence <= highest.fence) {
        const text = `Client ${each.client} acquired ${name} with fence ${each.fence}, after fence ${highest.fence}.`;
        yield finding("Fencing", "fencing token not increasing", text, each, highest);
      }
      if (each.endNs > longest.endNs) longest = each;
      if (each.fence > highest.fence) highest = each;
    }
  }
}

export function* checkFencedWrites({ "fenced-write": writes }: Entries): Generator<Finding> {
  for (const write of writes) {
    const { client, name, fence, replaced } = write;
    if (replaced === null || replaced <= fence) continue;
    const text = `Client ${client}'s write under ${name} committed with fence ${fence}, after one with fence ${replaced}.`;
    const against = writes.find((other) => other.name === name && other.fence === replaced && other.replaced !== null);
    yield finding("Fencing", "write by a former holder", text, write, against);
  }
}

export function* checkObservers({ leader }: Entries): Generator<Finding> {
  for (const seen of Map.groupBy(leader, ({ client, name }) => `${client} ${name}`).values())
    for (const [i, each] of seen.entries()) {
      const before = seen[i - 1];
      if (before === undefined || each.fence >= before.fence) continue;
      const text = `Client ${each.client} saw the leader of ${each.name} with fence ${each.fence} after ${before.fence}.`;
      yield finding("Views", "leaders out of order", text, each, before);
    }
}

export function* checkRegistrations({ registration, removal }: Entries, clocks: MemberClocks): Generator<Finding> {
  const byAddress = new Map(registration.map((each) => [each.address, each]));
  for (const each of removal) {
    const registered = byAddress.get(each.address);
    if (registered === undefined || !endedEarly(each.endNs, registered.endNs, clocks)) continue;
    const early = formatRoughDuration(registered.endNs - each.endNs);
    const text = `Client ${each.client} saw ${each.address} removed ${early} before its registration ended.`;
    yield finding("Views", "lost registration", text, each, registered);
  }
}

export function* checkFinalState({ final }: Entries): Generator<Finding> {
  for (const each of final) {
    const { client, orphans, diverged } = each;
    if (orphans.length > 0) {
      const text = `After the faults, client ${client} still found ${orphans.join(", ")}, which no client holds.`;
      yield finding("Cleanup", "orphaned key", text, each);
    }
    if (diverged.length > 0) {
      const text = `After the faults, client ${client}'s view still differed from the store in ${diverged.join(", ")}.`;
      yield finding("Views", "diverged view", text, each);
    }
  }
}
