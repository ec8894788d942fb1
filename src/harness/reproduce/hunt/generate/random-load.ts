/** Draws the load of a random plan: its keys, clients, mix of operations and workloads. */

import type { Prng } from "../../../../base/prng.ts";
import type { WorkloadKind } from "../../../load/kind.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../../model/operations.ts";
import { CANCEL_PERCENT_MAX, isFileTarget, type Plan, roleOf } from "../../../model/plan.ts";
import { offers, traitsOf } from "../../../model/store-traits.ts";
import { defaultChecks } from "../../../plan/checks.ts";
import type { Draw } from "../../../plan/ranges.ts";
import { CONNECTIONS_MAX } from "../../../plan/schema.ts";
import { CLIENT_REQUIREMENTS } from "../../../run/launch/requirements.ts";
import { drawSettings } from "./context.ts";
import { FAULT_PHASE, type PlanFragment, QUIET_PHASE, type SearchSpace } from "./search-space.ts";

/** The share of plans that have a workload of weight 1. */
const WORKLOAD_SHARE = 0.2;
/** What all members together write per second, and what one list returns, at most: a small host must keep up. */
export const WRITTEN_BYTES_MAX = 12_000_000;
export const LISTED_BYTES_MAX = 2_000_000;
/** More revisions than any plan writes, so a watch that starts this far ahead must receive nothing. */
const FAR_AHEAD = 1_000_000;

export type Mix = Partial<Record<OperationClass, number>>;

/** The rate of the operations, the number of keys, and the size of their values. */
export interface LoadSize {
  readonly ratePerSecond: number;
  readonly count: number;
  readonly bytes: number;
}

/** The keys, the clients and the phases of a swarm plan. */
export function randomLoad(
  draw: Draw,
  cancelDraw: Draw,
  phaseMs: number,
): PlanFragment & { readonly phases: readonly PlanFragment[] } {
  const { members, plan } = draw;
  const ratePerSecond = draw.scaled(3, 1500);
  const count = draw.scaled(1, 300);
  const bytes = randomBytes(draw, ratePerSecond, count);
  const mix = randomMix(draw);
  const hasRoles = members > 1 && roleOf(plan.target)?.hasLeader !== false;
  const via = hasRoles ? draw.pick(["any", "any", "any", "any", "leader", "follower"]) : "any";
  const ramp = draw.sometimes({ to: draw.pick([0, ratePerSecond / 10]) }, 0.15);
  const rush = { name: "rush", closed: { concurrency: draw.integer(1, 100) }, duration: "300ms", mix };
  return {
    keys: randomKeys(draw, count, bytes),
    clients: randomClients(draw, cancelDraw, { ratePerSecond, count, bytes }),
    phases: [
      ...(ratePerSecond > 100 && bytes < 4000 && draw.chance(0.4) ? [rush] : []),
      { name: FAULT_PHASE, open: { ratePerSecond, ...ramp }, via, duration: `${phaseMs}ms`, mix },
      quietPhase(mix),
    ],
  };
}

export function quietPhase(mix: Mix): PlanFragment {
  return { name: QUIET_PHASE, open: { ratePerSecond: 1, arrivals: "even" }, duration: "900ms", mix };
}

/** The size of the values. */
export function randomBytes(draw: Draw, ratePerSecond: number, keys: number): number {
  const bytesMax = Math.min(WRITTEN_BYTES_MAX / ratePerSecond / draw.members, LISTED_BYTES_MAX / keys);
  return Math.floor(Math.min(bytesMax, draw.chance(0.35) ? draw.integer(4000, 500_000) : draw.integer(16, 4000)));
}

export function randomKeys(draw: Draw, count: number, bytes: number): PlanFragment {
  return {
    // Stores for Kubernetes list only below a leading slash.
    prefix: traitsOf(draw.plan.target).profile === "etcd" ? "hunt/" : "/registry/hunt/",
    count,
    distribution: draw.pick(["uniform", "zipfian", "hot", "sequential"]),
    valueBytes: bytes > 16 && draw.chance(0.2) ? { 16: 3, [bytes]: 1 } : bytes,
  };
}

export function randomClients(draw: Draw, cancelDraw: Draw, { ratePerSecond, count, bytes }: LoadSize): PlanFragment {
  const { target, apps } = draw.plan;
  // An application may not be able to log in.
  const mayLogIn = traitsOf(target).profile === "etcd" && !isFileTarget(target) && apps === undefined;
  return {
    connectionsPerMember: draw.count(1, 8, CONNECTIONS_MAX),
    // A short deadline makes clients cancel requests that the members are working on.
    deadline: draw.chance(0.15) ? draw.duration(50, 300) : draw.duration(500, 2000),
    // Neither the rate nor the deadline is tuned to the store and its host.
    mayOverload: true,
    ...randomCancel(cancelDraw, ratePerSecond),
    ...randomWatchers(draw, count, bytes * ratePerSecond),
    ...draw.sometimes({ users: draw.integer(1, 3) }, mayLogIn ? 0.25 : 0),
  };
}

/** The classes of operation that the target offers, and that trigger no bug which the plan avoids. */
export function usableClasses(draw: Draw): readonly OperationClass[] {
  return OPERATION_CLASSES.filter(
    (name) =>
      // One more class to draw from would give every seed another plan, so `withSerializableRanges` adds this one.
      name !== "range-serializable" &&
      offers(draw.plan.target, OPERATIONS[name].requires) &&
      !(name === "look-back" && draw.avoids("compacted-read-in-txn")) &&
      !(name === "rewrite" && draw.avoids("compaction-loses-rewrite")),
  );
}

/** A class that creates keys, so that the checks have something to check, and a few others. */
export function randomMix(draw: Draw): Mix {
  const classes = usableClasses(draw);
  const sending = (request: string): OperationClass[] => classes.filter((name) => OPERATIONS[name].request === request);
  const chosen = [
    classes.includes("put") && draw.chance(0.4) ? "put" : draw.pick(sending("put")),
    ...(draw.chance(0.5) && sending("delete").length > 0 ? [draw.pick(sending("delete"))] : []),
    ...(draw.chance(0.6) ? ["get-linearizable"] : []),
    ...(draw.chance(0.4) ? draw.some(classes, 2) : []),
  ];
  return Object.fromEntries(chosen.map((name) => [name, draw.integer(1, 5)]));
}

/** Makes half of the plan's ranges serializable, if the target offers that. */
export function withSerializableRanges(plan: Plan, { registry }: SearchSpace): Plan {
  if (!offers(plan.target, OPERATIONS["range-serializable"].requires)) return plan;
  const phases = plan.phases.map((phase) => {
    const half = (phase.mix.range ?? 0) / 2;
    return half === 0 ? phase : { ...phase, mix: { ...phase.mix, range: half, "range-serializable": half } };
  });
  return { ...plan, phases, checks: defaultChecks({ ...plan, phases }, registry) };
}

/** A lighter load might have no request cancelled in time. */
function randomCancel(draw: Draw, ratePerSecond: number): PlanFragment {
  const cancel = { percent: draw.integer(5, CANCEL_PERCENT_MAX), within: draw.duration(2, 200) };
  return draw.sometimes({ cancel }, ratePerSecond >= 30 ? 0.3 : 0);
}

function randomWatchers(draw: Draw, keys: number, bytesPerSecond: number): PlanFragment {
  const maySet = (key: keyof typeof CLIENT_REQUIREMENTS): boolean => offers(draw.plan.target, CLIENT_REQUIREMENTS[key]);
  const watchersPerMember = draw.pick([0, 1, 1, 1, 2, 2, 4]);
  if (watchersPerMember === 0 || !maySet("watchersPerMember")) return { watchersPerMember: 0 };
  const drawn = draw.avoids("watch-start-revision")
    ? []
    : ["oldest", "oldest", draw.integer(1, 100), FAR_AHEAD, FAR_AHEAD];
  // Kubernetes never watches from a future revision, and kine rejects such a watch.
  const mayStartAhead = maySet("watchFrom") && traitsOf(draw.plan.target).profile === "etcd";
  const starts = drawn.filter((start) => start === "oldest" || mayStartAhead);
  const watchFrom = draw.pick(["next", "next", "next", ...starts]);
  // Each new watch from the oldest revision is sent the whole history again.
  const rewatchShare = watchFrom === "oldest" ? Number(bytesPerSecond < 300_000) : 0.25;
  return {
    watchersPerMember,
    watchFrom,
    ...draw.sometimes({ rewatchEvery: `${draw.scaled(50, 1000)}ms` }, maySet("rewatchEvery") ? rewatchShare : 0),
    ...draw.sometimes(
      { progressEvery: draw.duration(5, 500) },
      draw.avoids("progress-overtakes-events") || !maySet("progressEvery") ? 0 : 0.25,
    ),
    ...draw.sometimes({ watchedKeys: draw.integer(1, keys) }, 0.4),
  };
}

export function randomWorkloads(draw: Draw, { workloads }: SearchSpace, prng: Prng): PlanFragment {
  const entries = workloads.flatMap((kind) => {
    const { ranges = {}, requires = [] } = kind;
    if (!draw.chance(WORKLOAD_SHARE * (ranges.weight ?? 1)) || !offers(draw.plan.target, requires)) return [];
    const written = drawSettings(kind, draw, prng);
    return acceptsWorkload(kind, written, draw.plan) ? [[kind.name, written]] : [];
  });
  return Object.fromEntries(entries);
}

/** Whether the plan can have the workload with these settings, which are in plan syntax. */
export function acceptsWorkload(kind: WorkloadKind, written: object | null, plan: Plan): boolean {
  const { success, data } = kind.settings.safeParse(written);
  return success && offers(plan.target, kind.requires ?? []) && (kind.validate?.(data, plan) ?? []).length === 0;
}
