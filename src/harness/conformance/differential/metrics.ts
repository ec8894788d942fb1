/** Compares the builds' /metrics: which exist, which count, and the values that the steps determine. */
import { Exposition } from "../../../base/exposition.ts";
import type { Tolerance, Transcript } from "./compare.ts";
import type { Reply } from "./reply.ts";

export interface LostMetric {
  readonly name: string;
  readonly change: "vanished" | "stopped";
}

const METRICS_MAX = 5000;
const GAUGES = [
  "etcd_server_has_leader",
  "etcd_server_is_leader",
  "etcd_server_quota_backend_bytes",
  "etcd_debugging_mvcc_current_revision",
];
/** After a restart, these include however much of the log the member has replayed. */
const COUNTERS = [
  "etcd_mvcc_put_total",
  "etcd_mvcc_delete_total",
  "etcd_debugging_lease_granted_total",
  "etcd_debugging_lease_revoked_total",
];
/** These depend on the language's runtime, or appear and count only when the host is slow. */
const INCIDENTAL = /^(go|nodejs|os)_|slow|fail|disconnected|round_trip|hedge/;

/** Adds the names of a reading to `seen`, and returns the values to compare. */
export function readMetrics(text: string, seen: Map<string, boolean>, hasRestarted: boolean): Reply {
  const exposition = new Exposition(text);
  for (const name of new Set(text.match(/^[a-zA-Z_:][\w:]*/gm)))
    if (seen.size < METRICS_MAX) seen.set(name, seen.get(name) === true || exposition.sum(name) > 0);
  const names = [...GAUGES, ...(hasRestarted ? [] : COUNTERS)];
  return { values: Object.fromEntries(names.map((name) => [name, exposition.sum(name) || null])) };
}

/** A new metric passes, and `lostMetrics` reports a lost one. */
export const isNewOrLostMetric: Tolerance["ignores"] = (_step, { call, field, previous, actual }) =>
  call === "GET /metrics" && field.startsWith("values.") && (previous === null || actual === null);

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
