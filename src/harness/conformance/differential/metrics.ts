/** Compares the builds' /metrics: which exist, which count, the values that the steps determine, and leaks. */
import { Exposition } from "../../../base/exposition.ts";
import type { Tolerance, Transcript } from "./compare.ts";
import type { Reply } from "./reply.ts";

export interface LostMetric {
  readonly name: string;
  readonly change: "vanished" | "stopped";
}

const METRICS_MAX = 5000;
/** For these, zero is a value like any other, and does not mean that they have stopped counting. */
const STATES = ["etcd_server_has_leader", "etcd_server_is_leader", "etcd_server_is_learner"];
const GAUGES = [
  "etcd_debugging_auth_revision",
  "etcd_debugging_mvcc_compact_revision",
  "etcd_server_quota_backend_bytes",
  "etcd_debugging_mvcc_current_revision",
];
/** After a restart, these include however much of the log the member has replayed. */
const COUNTERS = [
  "etcd_mvcc_put_total",
  "etcd_mvcc_delete_total",
  "etcd_debugging_lease_granted_total",
  "etcd_debugging_lease_revoked_total",
  "etcd_debugging_lease_renewed_total",
  "etcd_server_health_success",
  "etcd_server_health_failures",
];
const ZERO_WHEN_IDLE = [
  "etcd_debugging_mvcc_watcher_total",
  "etcd_debugging_mvcc_watch_stream_total",
  "etcd_debugging_mvcc_slow_watcher_total",
];
const RESOURCES = ["go_goroutines", "process_open_fds"];
/** How far a resource may be above its first reading. A peer or a connection accounts for a few dozen at most. */
export const RESOURCE_GROWTH_MAX = 80;
/** These depend on the language's runtime, or appear and count only when the host is slow. */
const INCIDENTAL = /^(go|nodejs|os)_|slow|fail|disconnected|round_trip|hedge/;

/** The readings of one cluster. */
export class MetricReadings {
  /** The names of its metrics, and whether each has been above zero. */
  readonly seen: Map<string, boolean> = new Map();
  #first: Exposition | undefined;

  /** Returns the values to compare. */
  read(text: string, hasRestarted: boolean): Reply {
    const exposition = new Exposition(text);
    const { seen } = this;
    this.#first ??= exposition;
    for (const name of new Set(text.match(/^[a-zA-Z_:][\w:]*/gm)))
      if (seen.size < METRICS_MAX) seen.set(name, seen.get(name) === true || exposition.sum(name) > 0);
    const amounts = [...GAUGES, ...(hasRestarted ? [] : COUNTERS)].map((name) => [name, exposition.sum(name) || null]);
    const states = STATES.map((name) => [name, exposition.get(name) ?? null]);
    return {
      values: Object.fromEntries([...amounts, ...states]),
      leaked: Object.fromEntries(this.leaked(text).map((name) => [name, true])),
    };
  }

  /** The metrics that are too high for a member without an open call. */
  leaked(text: string): readonly string[] {
    const exposition = new Exposition(text, [...ZERO_WHEN_IDLE, ...RESOURCES]);
    const first = this.#first ?? exposition;
    return [
      ...ZERO_WHEN_IDLE.filter((name) => exposition.sum(name) > 0),
      ...RESOURCES.filter((name) => exposition.sum(name) > first.sum(name) + RESOURCE_GROWTH_MAX),
    ];
  }
}

/** A new metric and a fixed leak pass, and `lostMetrics` reports a lost metric. */
export const isToleratedMetric: Tolerance["ignores"] = (_step, { call, field, previous, actual }) => {
  if (call !== "GET /metrics") return false;
  if (field.startsWith("leaked.")) return actual === null;
  return field.startsWith("values.") && (previous === null || actual === null);
};

/** The metrics that the previous build has or counts in some scenario, and the new build in none. */
export function lostMetrics(
  previous: readonly Transcript["metrics"][],
  actual: readonly Transcript["metrics"][],
): readonly LostMetric[] {
  const names = [...new Set(previous.flatMap((metrics) => [...metrics.keys()]))].sort();
  return names.flatMap((name): readonly LostMetric[] => {
    // A histogram's `_count` stands for its other series.
    if (INCIDENTAL.test(name) || /_(bucket|sum)$/.test(name)) return [];
    if (!actual.some((metrics) => metrics.has(name))) return [{ name, change: "vanished" }];
    const counts = (metrics: Transcript["metrics"]): boolean => metrics.get(name) === true;
    // A gauge may be above zero by chance, but not in every scenario.
    const isCounter = /_(total|count)$/.test(name) && !/pending|inflight|watch/.test(name);
    const hasCounted = isCounter ? previous.some(counts) : previous.every(counts);
    return hasCounted && !actual.some(counts) ? [{ name, change: "stopped" }] : [];
  });
}
