/**
 * Generates the plans of `faultline hunt` by swarm testing: each has few features, because features suppress each
 * other, and uses those densely. The order of the random choices decides which plan a seed gives.
 */

import { namedPrng } from "../../../base/named-prng.ts";
import type { Prng } from "../../../base/prng.ts";
import { randomSettings } from "../../faults/random-settings.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../model/operations.ts";
import {
  CANCEL_PERCENT_MAX,
  isFileTarget,
  LEASE_EXPIRED,
  loadDurationMs,
  memberCount,
  NEEDS_SNAPSHOT,
  type Plan,
  roleOf,
} from "../../model/plan.ts";
import { offers, traitsOf } from "../../model/store-traits.ts";
import { PlanError } from "../../plan/error.ts";
import { parsePlan } from "../../plan/plan.ts";
import { Draw } from "../../plan/ranges.ts";
import { formatTarget } from "../../plan/target.ts";
import { PluginError } from "../../plugins/error.ts";
import { RunError } from "../../run/error.ts";
import { refuseImpossible } from "../../run/launch/possible.ts";
import { CLIENT_REQUIREMENTS } from "../../run/launch/requirements.ts";
import { withoutInitialCheck } from "../../targets/variations.ts";
import { hasVerify } from "../trials/controls.ts";
import { FAULT_PHASE, type Ground, PHASE_MS, QUIET_PHASE, type Written } from "./ground.ts";
import { mayDisruptSeveral, randomFaults } from "./random-faults.ts";
import { randomSetup, upgradeOf } from "./server-setup.ts";

/** The maximum number of attempts to generate a valid plan for one seed. */
const ATTEMPTS_MAX = 50;
/** The share of plans that have a workload of weight 1. */
const WORKLOAD_SHARE = 0.2;
/** The share of plans that may use the trigger of a known bug, which could otherwise hide the unknown ones. */
const KNOWN_TRIGGER_SHARE = 0.25;
/** What all members together write per second, and what one list returns, at most: a small host must keep up. */
const WRITTEN_BYTES_MAX = 12_000_000;
const LISTED_BYTES_MAX = 2_000_000;
/** Long enough for a member to reconnect, to receive a snapshot, and to apply the writes after it. */
const CATCH_UP_MS = 2500;
/** More revisions than any plan writes, so a watch that starts this far ahead must receive nothing. */
const FAR_AHEAD = 1_000_000;

/** The plan of this seed. One that a kind or the target rejects is drawn again. Throws the last error if all are. */
export function randomPlan(seed: number, name: string, ground: Ground, prng: Prng = namedPrng(seed, "plan")): Plan {
  for (let attempt = 1; ; attempt++) {
    try {
      return generatePlan(seed, name, ground, prng);
    } catch (error) {
      const isRejection = (error instanceof PlanError && !(error instanceof PluginError)) || error instanceof RunError;
      if (!isRejection || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

function generatePlan(seed: number, name: string, ground: Ground, prng: Prng): Plan {
  const { registry, target, start, kept, traffic } = ground;
  const avoided = [...ground.avoided, ...ground.rare.filter(() => prng.float() >= KNOWN_TRIGGER_SHARE)];
  const read = (written: Written): Plan => ({
    ...parsePlan(JSON.stringify(written), name, () => seed, registry, {
      retarget: () => formatTarget(target, registry.targets),
    }),
    target,
  });
  // Light loads are cheaper, so they get more plans. A heavy one would take the CPU from the applications.
  const scale = prng.float() ** 1.5 * (start.apps === undefined ? 1 : 0.4);
  const drawFor = (plan: Plan, members = plan.members): Draw =>
    new Draw(prng, { plan, members, scale, avoided, excluded: ground.avoided, traffic });
  const members = ground.base?.members ?? memberCount(target, prng.pick([1, 1, 3, 3, 3, 3, 3, 3, 3, 5]));
  const draw = drawFor(start, members);
  const upgrade = upgradeOf(draw, ground);
  const baseMs = loadDurationMs(start);
  const phaseMs =
    upgrade?.durationMs ?? Math.max(draw.integer(PHASE_MS.low, PHASE_MS.high), Math.min(baseMs, PHASE_MS.max));
  const found = { ...ground.builds, others: new Map(upgrade === undefined ? [] : [[upgrade.target, upgrade.build]]) };
  const { peerTls, ...setup } = randomSetup(draw, [found.initial, ...found.others.values()], seed);
  // A stream of its own leaves each seed the load and the workloads that it had without cancellations.
  const cancelDraw = new Draw(namedPrng(seed, "cancel"), { plan: start, members, scale, avoided });
  const load = randomLoad(draw, cancelDraw, phaseMs);
  const drawn = { name, members, ...setup, ...load };
  const bare = overridden(drawn, kept);
  const loaded = { ...randomWorkloads(drawFor(read(bare)), ground, prng), ...bare };
  const plan = read(loaded);
  const { faults, kinds } = randomFaults({ ground, plan, found, prng, drawFor, phaseMs, upgrade });
  // Members write their self-signed certificates into the data directory, and Go etcd does not sync them.
  const hasTls = peerTls && kinds.every(({ diskNeeds }) => diskNeeds === undefined);
  // In its initial corruption check, Go etcd waits a request timeout for each silent peer, and is silent itself.
  const mayStartLate = members > 1 && mayDisruptSeveral(faults, kinds, upgrade);
  const drawnFlags = mayStartLate ? withoutInitialCheck(setup.flags) : setup.flags;
  const { flags } = overridden({ flags: drawnFlags }, kept);
  // Such a fault may outlast its phase, and what it did shows only once the member or instance is back at work.
  const catchesUp = faults.some(({ until }) => until === NEEDS_SNAPSHOT || until === LEASE_EXPIRED);
  const phases = load.phases.flatMap((phase) =>
    catchesUp && phase["name"] === FAULT_PHASE
      ? [phase, { ...phase, name: "catch-up", duration: `${CATCH_UP_MS}ms` }]
      : [phase],
  );
  // Faults may hold an application up for as long as they last, and `verify` expects the work of the whole base plan.
  if (hasVerify(start)) phases.push({ name: "finish", duration: `${baseMs}ms` });
  const whole = read({ ...(hasTls && { peerTls }), ...loaded, flags, phases, faults });
  refuseImpossible({ plan: whole, registry, found });
  return whole;
}

/** Sections such as `clients` and `flags` are merged, setting by setting. */
function overridden(drawn: Written, kept: Written): Written {
  const merged = Object.entries(kept).map(([key, value]) => {
    const own = drawn[key];
    return [key, typeof own === "object" ? { ...own, ...(value as object) } : value];
  });
  return { ...drawn, ...Object.fromEntries(merged) };
}

function randomLoad(draw: Draw, cancelDraw: Draw, phaseMs: number): Written & { readonly phases: readonly Written[] } {
  const { members, plan } = draw;
  const isEtcd = traitsOf(plan.target).profile === "etcd";
  const ratePerSecond = draw.scaled(3, 1500);
  const count = draw.scaled(1, 300);
  const bytesMax = Math.min(WRITTEN_BYTES_MAX / ratePerSecond / members, LISTED_BYTES_MAX / count);
  const bytes = Math.floor(
    Math.min(bytesMax, draw.chance(0.35) ? draw.integer(4000, 500_000) : draw.integer(16, 4000)),
  );
  const mix = randomMix(draw);
  const hasRoles = members > 1 && roleOf(plan.target)?.hasLeader !== false;
  const via = hasRoles ? draw.pick(["any", "any", "any", "any", "leader", "follower"]) : "any";
  const ramp = draw.sometimes({ to: draw.pick([0, ratePerSecond / 10]) }, 0.15);
  const rush = { name: "rush", closed: { concurrency: draw.integer(1, 100) }, duration: "300ms", mix };
  const quiet = { name: QUIET_PHASE, open: { ratePerSecond: 1, arrivals: "even" }, duration: "900ms", mix };
  return {
    keys: {
      // Stores for Kubernetes list only below a leading slash.
      prefix: isEtcd ? "hunt/" : "/registry/hunt/",
      count,
      distribution: draw.pick(["uniform", "zipfian", "hot", "sequential"]),
      valueBytes: bytes > 16 && draw.chance(0.2) ? { 16: 3, [bytes]: 1 } : bytes,
    },
    clients: {
      connectionsPerMember: draw.integer(1, 8),
      // A short deadline makes clients cancel requests that the members are working on.
      deadline: draw.chance(0.15) ? draw.duration(50, 300) : draw.duration(500, 2000),
      // Neither the rate nor the deadline is tuned to the store and its host.
      mayOverload: true,
      ...randomCancel(cancelDraw, ratePerSecond),
      ...randomWatchers(draw, count, bytes * ratePerSecond),
      // An application may not be able to log in.
      ...draw.sometimes({ users: draw.integer(1, 3) }, isEtcd && !isFileTarget(plan.target) && !plan.apps ? 0.25 : 0),
    },
    phases: [
      ...(ratePerSecond > 100 && bytes < 4000 && draw.chance(0.4) ? [rush] : []),
      { name: FAULT_PHASE, open: { ratePerSecond, ...ramp }, via, duration: `${phaseMs}ms`, mix },
      quiet,
    ],
  };
}

/** A class that creates keys, so that the checks have something to check, and a few others. */
function randomMix(draw: Draw): Partial<Record<OperationClass, number>> {
  const classes = OPERATION_CLASSES.filter(
    (name) =>
      offers(draw.plan.target, OPERATIONS[name].requires) &&
      !(name === "look-back" && draw.avoids("compacted-read-in-txn")) &&
      !(name === "rewrite" && draw.avoids("compaction-loses-rewrite")),
  );
  const sending = (request: string): OperationClass[] => classes.filter((name) => OPERATIONS[name].request === request);
  const chosen = [
    classes.includes("put") && draw.chance(0.4) ? "put" : draw.pick(sending("put")),
    ...(draw.chance(0.5) && sending("delete").length > 0 ? [draw.pick(sending("delete"))] : []),
    ...(draw.chance(0.6) ? ["get-linearizable"] : []),
    ...(draw.chance(0.4) ? draw.some(classes, 2) : []),
  ];
  return Object.fromEntries(chosen.map((name) => [name, draw.integer(1, 5)]));
}

/** A lighter load might have no request cancelled in time. */
function randomCancel(draw: Draw, ratePerSecond: number): Written {
  const cancel = { percent: draw.integer(5, CANCEL_PERCENT_MAX), within: draw.duration(2, 200) };
  return draw.sometimes({ cancel }, ratePerSecond >= 30 ? 0.3 : 0);
}

function randomWatchers(draw: Draw, keys: number, bytesPerSecond: number): Written {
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

function randomWorkloads(draw: Draw, { workloads }: Ground, prng: Prng): Written {
  const { plan } = draw;
  const entries = workloads.flatMap((kind) => {
    const { ranges = {}, requires = [] } = kind;
    if (!draw.chance(WORKLOAD_SHARE * (ranges.weight ?? 1)) || !offers(plan.target, requires)) return [];
    const written = ranges.settings === undefined ? randomSettings(prng, kind) : ranges.settings(draw);
    const { success, data } = kind.settings.safeParse(written);
    return success && (kind.validate?.(data, plan) ?? []).length === 0 ? [[kind.name, written]] : [];
  });
  return Object.fromEntries(entries);
}
