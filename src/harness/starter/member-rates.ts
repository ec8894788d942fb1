/** Turns two readings of one member's /metrics into rates. */

import type { Exposition } from "../../base/exposition.ts";
import { PlanError } from "../plan/error.ts";

export const CALLS = "grpc_server_started_total";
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
    const laterSeconds = after.sum(STARTED) - before.sum(STARTED);
    const hasFallen = [CALLS, "process_cpu_seconds_total"].some((name) => after.sum(name) < before.sum(name));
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
  if (!reading.has("etcd_server_has_leader"))
    throw new PlanError(`${source}: these are not the metrics of an etcd member`);
}
