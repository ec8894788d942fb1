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
import { CATCH_UP_MS, drawFactory, type GeneratorContext, parseGenerated, withOverrides } from "../context.ts";
import { randomLoad, randomWorkloads } from "../random-load.ts";
import { FAULT_PHASE, PHASE_MS, type PlanFragment } from "../search-space.ts";
import { randomSetup, upgradeOf, withoutCostlyAssertions } from "../server-setup.ts";
import { mayDisruptSeveral, randomFaults } from "./random-faults.ts";

/** Throws `PlanError` or `RunError` if a kind or the target rejects the plan. */
export function swarmPlan(context: GeneratorContext): Plan {
  const { seed, name, space, prng } = context;
  const { registry, target, template, overrides } = space;
  const read = (written: PlanFragment): Plan => parseGenerated(written, context);
  // Light loads are cheaper, so they get more plans. A heavy one would take the CPU from the applications.
  const scale = prng.float() ** 1.5 * (template.apps === undefined ? 1 : 0.4);
  const drawFor = drawFactory(context, scale);
  const members = space.base?.members ?? memberCount(target, prng.pick([1, 1, 3, 3, 3, 3, 3, 3, 3, 5]));
  const draw = drawFor(template, members);
  const upgrade = upgradeOf(draw, space);
  const baseMs = loadDurationMs(template);
  const phaseMs =
    upgrade?.durationMs ?? Math.max(draw.integer(PHASE_MS.low, PHASE_MS.high), Math.min(baseMs, PHASE_MS.max));
  const found = { ...space.builds, others: new Map(upgrade === undefined ? [] : [[upgrade.target, upgrade.build]]) };
  const { peerTls, ...setup } = randomSetup(draw, [found.initial, ...found.others.values()], seed);
  // A stream of its own keeps the cancellations from shifting the choices of the load and the workloads.
  const cancelDraw = drawFactory({ ...context, prng: namedPrng(seed, "cancel") }, scale)(template, members);
  const load = randomLoad(draw, cancelDraw, phaseMs);
  const drawn = { name, members, ...setup, ...load };
  const bare = withOverrides(drawn, overrides);
  const loaded = { ...randomWorkloads(drawFor(read(bare)), space, prng), ...bare };
  const plan = read(loaded);
  const { faults, kinds } = randomFaults({ space, plan, found, prng, drawFor, phaseMs, upgrade });
  // In its initial corruption check, Go etcd waits a request timeout for each silent peer, and is silent itself.
  const mayStartLate = members > 1 && mayDisruptSeveral(faults, kinds, upgrade);
  const drawnFlags = mayStartLate ? withoutInitialCheck(setup.flags) : setup.flags;
  const { flags } = withOverrides({ flags: drawnFlags }, overrides);
  // Such a fault may outlast its phase, and what it did shows only once the member or instance is back at work.
  const catchesUp = faults.some(({ until }) => until === NEEDS_SNAPSHOT || until === LEASE_EXPIRED);
  const phases = load.phases.flatMap((phase) =>
    catchesUp && phase["name"] === FAULT_PHASE
      ? [phase, { ...phase, name: "catch-up", duration: `${CATCH_UP_MS}ms` }]
      : [phase],
  );
  // Faults may hold an application up for as long as they last, and `verify` expects the work of the whole base plan.
  if (hasVerify(template)) phases.push({ name: "finish", duration: `${baseMs}ms` });
  const written = { ...loaded, flags, phases, faults };
  // Members write their self-signed certificates into the data directory, and Go etcd does not sync them.
  const hasTls = peerTls && !Object.values(diskNeeds(read(written), registry)).some(Boolean);
  const whole = read({ ...(hasTls && { peerTls }), ...written });
  refuseImpossible({ plan: whole, registry, found });
  return withoutCostlyAssertions(whole, space);
}
