/** The work and the measures of each case, and what a store needs for it. */
import { COUNTERS, GAUGES } from "../../../metrics/cost-measures.ts";
import type { Capability } from "../../../model/capabilities.ts";
import type { ConcurrentRequest, CostCase, CostMeasureName, CostRequest } from "../../../model/costs.ts";
import { memberCount, type Plan, roleOf } from "../../../model/plan.ts";
import { declares, firstMissing } from "../../../model/store-traits.ts";
import { hasChange } from "../../../policy/known-issues.ts";
import { GO_ETCD_FORMAT } from "../../../targets/go-etcd.ts";
import type { BenchBuild } from "../../compare/bench.ts";
import { CONCURRENT_CLIENTS } from "../requests.ts";
import { USERS } from "../store.ts";
import { AUTH_WORK } from "./auth.ts";
import { JOB_WORK } from "./jobs.ts";
import { KV_WORK, PUTS } from "./kv.ts";
import { LEASE_WORK } from "./lease.ts";
import { fanOut, WATCH_WORK } from "./watch.ts";
import type { Work } from "./work.ts";

const REQUEST_WORK: Readonly<Record<CostRequest, Work>> = { ...KV_WORK, ...LEASE_WORK, ...WATCH_WORK, ...AUTH_WORK };
/** Each concurrent client has this many watchers of its puts. With more, decoding the events would limit the load. */
const WATCHERS_PER_CLIENT = 5;
/** The work of each client in a concurrent case. It must not depend on the number of requests in its round. */
const CONCURRENT_WORK: Readonly<Record<ConcurrentRequest, Work>> = {
  ...REQUEST_WORK,
  "watch-event": fanOut([], {}, WATCHERS_PER_CLIENT),
};
const NEEDS_HISTORY: readonly Capability[] = ["range.revision", "watch.history", "compact.physical"];

export type ActiveCase = Exclude<CostCase, { kind: "idle" }>;

export function workOf(costCase: ActiveCase): Work {
  if (costCase.kind === "job") return JOB_WORK[costCase.job];
  return costCase.kind === "concurrent" ? CONCURRENT_WORK[costCase.request] : REQUEST_WORK[costCase.request];
}

/** How many of the case's requests are in flight. */
export function clientsOf({ kind }: ActiveCase): number {
  return kind === "concurrent" ? CONCURRENT_CLIENTS : 1;
}

export function measuresOfCase(costCase: CostCase): readonly CostMeasureName[] {
  if (costCase.kind === "job")
    return ["duration", "put-latency", "get-latency", "keepalive-latency", "watch-latency", ...GAUGES];
  if (costCase.kind === "idle") return [...COUNTERS, ...GAUGES];
  const counters = COUNTERS.filter((counter) => counter !== "commits" || !workOf(costCase).writesNothing);
  // The latency of a concurrent case would mostly show how fast faultline itself can send.
  return costCase.kind === "request" ? [...counters, "latency", ...GAUGES] : [...counters, ...GAUGES];
}

/** Why the build is known to lack what the case sends, as words that follow its name. Null if it should serve it. */
export function whyLacking(costCase: CostCase, { target, runtime }: BenchBuild, { members }: Plan): string | null {
  if (costCase.kind === "idle") return null;
  const { requires, since, viaFollower } = workOf(costCase);
  const missing = firstMissing(target, [
    ...requires,
    ...(costCase.caller === "anonymous" ? [] : USERS),
    ...(costCase.kind === "job" ? PUTS : []),
  ]);
  if (missing !== null) return missing === "etcd-api" ? "offers only what Kubernetes sends" : `lacks ${missing}`;
  if (requires.some((one) => NEEDS_HISTORY.includes(one)) && declares(target, "own-compaction"))
    return "decides when it compacts";
  if (viaFollower && (memberCount(target, members) === 1 || roleOf(target)?.hasLeader === false))
    return "has no follower";
  const { dataFormat, version } = runtime.builds.initial;
  const isOlder = dataFormat === GO_ETCD_FORMAT && since && version && !hasChange(version, [since]);
  return isOlder ? `is older than ${since}` : null;
}
