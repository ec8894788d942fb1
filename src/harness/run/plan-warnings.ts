/**
 * What lets a plan run, but may keep it from passing, as far as that follows from the plan alone. `validate` shows
 * these warnings, and so does each command at its start. A run does not, because its plan may be a generated one.
 */
import { isDeepStrictEqual } from "node:util";
import { WAL_SEGMENT_VARIABLE } from "../../base/control-file.ts";
import { placeholderWarnings } from "../apps/runtimes/role.ts";
import { nemesisWarnings } from "../faults/kinds/nemesis.ts";
import { formatDuration } from "../model/format.ts";
import { isExternal, LEASE_EXPIRED, NEEDS_SNAPSHOT, type Plan } from "../model/plan.ts";
import { idleChecks } from "../plan/checks.ts";
import { logPatternsOf, misreadEscapes } from "../plan/log-patterns.ts";
import { setsWalSegments } from "../plan/member-env.ts";
import type { Registry } from "../registry.ts";
import { describeTarget } from "../targets/resolve.ts";
import { forbiddenRequestWarnings } from "./forbidden-requests.ts";
import { lengthWarnings } from "./history-size.ts";
import { thresholdWarnings } from "./threshold-warnings.ts";
import { topologySuggestions } from "./topology-suggestion.ts";

/** One line for each problem. They are no errors, because such a run can still find a failure. */
export function planWarnings(plan: Plan, registry: Registry): readonly string[] {
  return [
    ...forbiddenRequestWarnings(plan, registry),
    ...thresholdWarnings(plan, registry),
    ...checkWarnings(plan, registry),
    ...triggerWarnings(plan),
    ...flapWarnings(plan, registry),
    ...topologySuggestions(plan, registry),
    ...startWarnings(plan),
    ...misreadEscapes(logPatternsOf(plan)).map((reason) => `the run cannot pass, because ${reason}`),
    ...tokenWarnings(plan),
    ...segmentWarnings(plan, registry),
    ...lengthWarnings(plan, registry),
    ...nemesisWarnings(plan, registry.faults),
    ...appWarnings(plan),
  ];
}

function checkWarnings(plan: Plan, registry: Registry): readonly string[] {
  return idleChecks(plan, registry).map(
    (name) =>
      `the check ${name} is likely to be INCONCLUSIVE, because no phase sends requests that it examines: add some to a \`mix\`, or remove it from \`checks\``,
  );
}

/** An undisturbed cluster keeps its leader and sends no snapshots. The operator of a running one may disturb it. */
function triggerWarnings({ faults, target }: Plan): readonly string[] {
  if (faults.length === 0 || isExternal(target) || faults.some(({ after }) => after === undefined)) return [];
  return [
    "the run is likely to be INCONCLUSIVE, because every fault waits for a trigger and none causes one: add a fault without `after`",
  ];
}

/** A fault that ends before its first flap may have its `every` in the wrong place: beside `duration`, it repeats. */
function flapWarnings({ faults }: Plan, registry: Registry): readonly string[] {
  return faults.flatMap(({ name, fault: { kind, everyMs }, durationMs, until, after, everyMs: repeatMs }) => {
    const flaps = registry.faults.some((one) => one.name === kind && one.flaps);
    const mayLastLonger = until === NEEDS_SNAPSHOT || until === LEASE_EXPIRED;
    if (!flaps || mayLastLonger || typeof everyMs !== "number" || everyMs < durationMs) return [];
    const couldRepeat = everyMs > durationMs && repeatMs === undefined && after === undefined;
    const advice = couldRepeat
      ? `to repeat it, move \`every\` out of \`${kind}\`, beside \`duration\``
      : `shorten or remove the \`every\` in \`${kind}\``;
    return [
      `fault ${name} lasts ${formatDuration(durationMs * 1e6)}, so it cannot flap every ${formatDuration(everyMs * 1e6)}: ${advice}`,
    ];
  });
}

/** The keys that need members that faultline starts. */
function startWarnings(plan: Plan): readonly string[] {
  const { target, flags = {}, env = {}, peerTls = false, clientTls = false } = plan;
  if (!isExternal(target)) return [];
  const isSet = {
    flags: Object.keys(flags).length > 0,
    env: Object.keys(env).length > 0,
    peerTls,
    clientTls: clientTls !== false,
  };
  return Object.entries(isSet).flatMap(([key, set]) =>
    set ? [`\`${key}\` does not change a cluster that is already running`] : [],
  );
}

/** This is no error, because `up` has no users of its own, and a variation or a shrink may take a plan's away. */
function tokenWarnings({ clients: { tokens, users = 0 } }: Plan): readonly string[] {
  return tokens === "jwt" && users === 0 ? ["`clients.tokens` has no effect on the load: set `clients.users`"] : [];
}

function segmentWarnings(plan: Plan, { targets }: Registry): readonly string[] {
  if (!setsWalSegments(plan) || isExternal(plan.target)) return [];
  if (describeTarget(plan.target, targets).capabilities.includes("wal-segments")) return [];
  return [`this target ignores ${WAL_SEGMENT_VARIABLE}: only ts and instrumented builds of etcd take it`];
}

/** Braces may belong to a script, so a placeholder that looks misspelt is no error. */
function appWarnings(plan: Plan): readonly string[] {
  return (plan.apps ?? []).flatMap((app) => {
    const { name, leads } = app;
    const warnings = [...placeholderWarnings(app, plan)];
    if (leads !== undefined && isDeepStrictEqual(leads.from, leads.until))
      warnings.push("`leads.from` equals `leads.until`, so no line can begin a hold");
    return warnings.map((warning) => `application ${name}: ${warning}`);
  });
}
