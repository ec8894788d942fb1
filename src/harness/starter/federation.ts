/** Splits scrapes that hold several members, as those of Prometheus's /federate do, into the readings of each. */
import type { Exposition, Series } from "../../base/exposition.ts";
import { PlanError } from "../plan/error.ts";
import { HAS_LEADER, type Readings, requireEtcd } from "./member-rates.ts";

/** The most members whose metrics are read. */
export const SOURCES_MAX = 32;

/**
 * The readings of each member. Their own timestamps override the times of `scrapes`, because Prometheus serves samples
 * that are up to a scrape interval old. Throws `PlanError` unless both scrapes have the same, distinguishable members.
 */
export function readingsByMember(scrapes: Readings): readonly Readings[] {
  const firsts = membersIn(scrapes.before, scrapes.source);
  const lasts = membersIn(scrapes.after, scrapes.source);
  return [...new Set([...firsts.keys(), ...lasts.keys()])].map((selector) => {
    const source = selector === "" ? scrapes.source : `${scrapes.source} {${selector}}`;
    const first = firsts.get(selector);
    const last = lasts.get(selector);
    if (first === undefined || last === undefined)
      throw new PlanError(`${source}: this member is in only one of the two scrapes`);
    const member = { source, before: scrapes.before.where(first.labels), after: scrapes.after.where(last.labels) };
    if (first.timestampMs === null || last.timestampMs === null) return { ...scrapes, ...member };
    const seconds = (last.timestampMs - first.timestampMs) / 1000;
    if (seconds <= 0)
      throw new PlanError(`${source}: by their timestamps, the second scrape is not newer than the first`);
    return { ...member, seconds, endSeconds: last.timestampMs / 1000 };
  });
}

/** One series of each member, by the labels that Prometheus added to it. */
function membersIn(scrape: Exposition, source: string): ReadonlyMap<string, Series> {
  requireEtcd(scrape, source);
  const all = scrape.series(HAS_LEADER);
  if (all.length > SOURCES_MAX)
    throw new PlanError(`${source}: a scrape has more than ${SOURCES_MAX} members; select those of one cluster`);
  const members = new Map(all.map((series) => [selectorOf(series), series]));
  if (all.some(({ labels }) => scrape.series(HAS_LEADER, labels).length > 1))
    throw new PlanError(`${source}: no label tells the members of a scrape apart; give --scrapes once for each member`);
  return members;
}

function selectorOf({ labels }: Series): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${value}"`)
    .sort()
    .join();
}
