/** Reads the latest latencies of requests and of watch deliveries from a load, which may still be running. */
import type { Operations } from "../history/operations.ts";
import type { Delivery, WatchEvents } from "../history/watch-events.ts";
import { isTimeout } from "../model/etcd-errors.ts";
import { FINAL_PHASE } from "../model/history.ts";
import type { Plan } from "../model/plan.ts";
import { classesOf } from "./tally.ts";

/** The most requests that are read from one period. */
const REQUESTS_MAX = 20_000;

/** One request, or the delivery of one write to one watcher. */
export interface Latency {
  /** The request's operation class, or "watch delivery on n2". */
  readonly subject: string;
  readonly isDelivery: boolean;
  readonly member: string;
  readonly phase: string;
  /** The request's actual start, because the scheduling delay is not the store's. */
  readonly startNs: number;
  /** For a request in flight, its age. */
  readonly ns: number;
  readonly isInFlight: boolean;
}

/** The rows of the latest operations that started at `sinceNs` or later and are `wanted`, newest first. */
export function latestRows(
  operations: Operations,
  sinceNs: number,
  wanted: (row: number, phase: string) => boolean = () => true,
): readonly number[] {
  const rows: number[] = [];
  for (let row = operations.length - 1; row >= operations.firstRow && rows.length < REQUESTS_MAX; row--) {
    if (operations.startNs.get(row) < sinceNs) break;
    const phase = operations.texts.phases.text(operations.phase.get(row));
    if (phase !== FINAL_PHASE && wanted(row, phase)) rows.push(row);
  }
  return rows;
}

/**
 * The latencies of these rows and of their deliveries up to `nowNs`, newest first. A timeout counts with the time that
 * it took, and other errors do not count.
 */
export function latenciesOf(
  operations: Operations,
  rows: readonly number[],
  deliveries: Iterable<Delivery>,
  nowNs: number,
): readonly Latency[] {
  const { texts } = operations;
  const classOf = classesOf(operations);
  const latencies: Latency[] = [];
  const writes = new Map<number, Latency>();
  for (const row of rows) {
    const isInFlight = operations.isOpen(row);
    if (!isInFlight && !operations.isOk(row) && !isTimeout(operations.reason(row))) continue;
    const startNs = operations.startNs.get(row);
    const latency = {
      subject: classOf(row),
      isDelivery: false,
      member: texts.members.text(operations.member.get(row)),
      phase: texts.phases.text(operations.phase.get(row)),
      startNs,
      ns: (isInFlight ? nowNs : operations.endNs.get(row)) - startNs,
      isInFlight,
    };
    latencies.push(latency);
    if (operations.changesStore(row)) writes.set(operations.revision.get(row), latency);
  }
  for (const { member, revision, atNs } of deliveries) {
    const write = writes.get(revision);
    // A restored cluster uses revisions again, so an earlier delivery is that of another write.
    if (write === undefined || atNs > nowNs || atNs < write.startNs) continue;
    const subject = `watch delivery on ${member}`;
    latencies.push({ ...write, subject, isDelivery: true, member, ns: atNs - write.startNs });
  }
  return latencies.sort((a, b) => b.startNs - a.startNs);
}

/**
 * How many watchers, from the first on, have their deliveries timed: one for each member. A watch that starts elsewhere
 * than at the next revision is late, or skips events, by the plan's design.
 */
export function timedWatchers({ members, clients }: Pick<Plan, "members" | "clients">): number {
  const startsNext = clients.plainWatcher === true || (clients.watchFrom ?? "next") === "next";
  return clients.watchersPerMember > 0 && startsNext ? members : 0;
}

/** The recorded events of the first `watchers` watchers. */
export function* recordedDeliveries(events: WatchEvents, watchers: number): Iterable<Delivery> {
  for (let row = events.firstRow; row < events.length; row++) {
    if (events.watcher.get(row) >= watchers) continue;
    const member = events.texts.members.text(events.member.get(row));
    yield { member, revision: events.revision.get(row), atNs: events.atNs.get(row) };
  }
}
