/**
 * Draws a plan by swarm testing: it has few features, because features suppress each other, and uses those densely. The
 * order of the random choices decides which plan a seed gives.
 */

import { namedPrng } from "../../../../../base/named-prng.ts";
import { LEASE_EXPIRED, loadDurationMs, memberCount, NEEDS_SNAPSHOT, type Plan } from "../../../../model/plan.ts";
import { diskNeeds } from "../../../../run/launch/extra-targets.ts";
import { refuseImpossible } from "../../../../run/launch/possible.ts";
import { withoutInitialCheck } from "../../../../targets/variations.ts";
import { hasVerify } from "../../../trials/controls.ts";
import { CATCH_UP_MS, type Drawing, drawsOf, overridden, readDrawn } from "../context.ts";
import { randomLoad, randomWorkloads } from "../random-load.ts";
import { FAULT_PHASE, PHASE_MS, type Written } from "../search-space.ts";
import { randomSetup, upgradeOf } from "../server-setup.ts";
import { mayDisruptSeveral, randomFaults } from "./random-faults.ts";

/** Throws `PlanError` or `RunError` if a kind or the target rejects the plan. */
export function swarmPlan(drawing: Drawing): Plan {
  const { seed, name, ground, prng } = drawing;
  const { registry, target, start, kept } = ground;
  const read = (written: Written): Plan => readDrawn(written, drawing);
  // Light loads are cheaper, so they get more plans. A heavy one would take the CPU from the applications.
  const scale = prng.float() ** 1.5 * (start.apps === undefined ? 1 : 0.4);
  const drawFor = drawsOf(drawing, scale);
  const members = ground.base?.members ?? memberCount(target, prng.pick([1, 1, 3, 3, 3, 3, 3, 3, 3, 5]));
  const draw = drawFor(start, members);
  const upgrade = upgradeOf(draw, ground);
  const baseMs = loadDurationMs(start);
  const phaseMs =
    upgrade?.durationMs ?? Math.max(draw.integer(PHASE_MS.low, PHASE_MS.high), Math.min(baseMs, PHASE_MS.max));
  const found = { ...ground.builds, others: new Map(upgrade === undefined ? [] : [[upgrade.target, upgrade.build]]) };
  const { peerTls, ...setup } = randomSetup(draw, [found.initial, ...found.others.values()], seed);
  // A stream of its own keeps the cancellations from shifting the choices of the load and the workloads.
  const cancelDraw = drawsOf({ ...drawing, prng: namedPrng(seed, "cancel") }, scale)(start, members);
  const load = randomLoad(draw, cancelDraw, phaseMs);
  const drawn = { name, members, ...setup, ...load };
  const bare = overridden(drawn, kept);
  const loaded = { ...randomWorkloads(drawFor(read(bare)), ground, prng), ...bare };
  const plan = read(loaded);
  const { faults, kinds } = randomFaults({ ground, plan, found, prng, drawFor, phaseMs, upgrade });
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
  const written = { ...loaded, flags, phases, faults };
  // Members write their self-signed certificates into the data directory, and Go etcd does not sync them.
  const hasTls = peerTls && !Object.values(diskNeeds(read(written), registry)).some(Boolean);
  const whole = read({ ...(hasTls && { peerTls }), ...written });
  refuseImpossible({ plan: whole, registry, found });
  return whole;
}
