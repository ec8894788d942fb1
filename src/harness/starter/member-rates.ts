/** Turns two readings of one member's /metrics into rates. */

import type { Exposition } from "../../base/exposition.ts";
import { PlanError } from "../plan/error.ts";

/** Either counts the gRPC requests. A filter in Prometheus may have kept only the second. */
export const CALL_COUNTERS = ["grpc_server_started_total", "grpc_server_handled_total"] as const;
export const PUTS = "etcd_mvcc_put_total";
export const DELETES = "etcd_mvcc_delete_total";
export const RANGES = "etcd_mvcc_range_total";
export const PEER_BYTES = "etcd_network_peer_sent_bytes_total";
/** Despite its name this is the commit index, which a restart does not reset. */
export const COMMITTED = "etcd_server_proposals_committed_total";
/** Every member exports exactly one series of this, without labels. */
export const HAS_LEADER = "etcd_server_has_leader";
const STARTED = "process_start_time_seconds";
/** Go derives its start time from the boot time, which moves when the clock is adjusted. */
const START_JITTER_SECONDS = 2;

export interface Readings {
  /** Names the member in errors: its URL, or its files. */
  readonly source: string;
  readonly before: Exposition;
  readonly after: Exposition;
  /** The time between the two. */
  readonly seconds: number;
  /** By how much `seconds` may be off, because the responses took time. Absent if that is unknown. */
  readonly errorSeconds?: number;
  /** When `after` was read, in seconds since the epoch. */
  readonly endSeconds: number;
}

export class MemberRates {
  readonly source: string;
  readonly last: Exposition;
  /** The time that the rates cover. */
  readonly seconds: number;
  /** The member restarted in between, so the rates cover the time since then. If that is unknown, they are low. */
  readonly hasRestarted: boolean;
  /** Null if the counters started again from 0. */
  readonly #first: Exposition | null;

  /** Throws `PlanError` unless these are two readings of the same etcd member, in order. */
  constructor({ source, before, after, seconds, endSeconds }: Readings) {
    requireEtcd(before, source);
    requireEtcd(after, source);
    if (idOf(before) !== idOf(after))
      throw new PlanError(`${source}: the two scrapes are of different members; name each member, not a load balancer`);
    // A counter that only the second scrape has would seem to have grown by its whole value.
    const unpaired = [CALL_COUNTERS[0], PUTS, DELETES, RANGES, COMMITTED, STARTED].find(
      (name) => before.has(name) !== after.has(name),
    );
    if (unpaired !== undefined)
      throw new PlanError(`${source}: only one of the two scrapes has ${unpaired}; take both again in the same way`);
    const laterSeconds = after.sum(STARTED) - before.sum(STARTED);
    const hasFallen = [...CALL_COUNTERS, PUTS, RANGES, "process_cpu_seconds_total"].some(
      (name) => after.sum(name) < before.sum(name),
    );
    const isSameProcess = after.has(STARTED) && laterSeconds === 0;
    if (laterSeconds < -START_JITTER_SECONDS || (hasFallen && isSameProcess))
      throw new PlanError(`${source}: the second scrape is older than the first`);
    const uptime = endSeconds - after.sum(STARTED);
    this.source = source;
    this.last = after;
    this.hasRestarted = hasFallen || laterSeconds > START_JITTER_SECONDS;
    this.seconds = this.hasRestarted && uptime >= 1 ? Math.min(uptime, seconds) : seconds;
    this.#first = this.hasRestarted ? null : before;
  }

  /** The growth per second of a counter, summed over the series that have these labels. */
  rate(name: string, labels?: Readonly<Record<string, string>>): number {
    return Math.max(0, this.last.sum(name, labels) - (this.#first?.sum(name, labels) ?? 0)) / this.seconds;
  }
}

/** The member's ID, or "" if it exports none. */
export function idOf(reading: Exposition): string {
  return reading.values("etcd_server_id", "server_id").join();
}

/** Throws `PlanError` unless the reading has etcd's metrics. */
export function requireEtcd(reading: Exposition, source: string): void {
  if (!reading.has(HAS_LEADER)) throw new PlanError(`${source}: these are not the metrics of an etcd member`);
}
