/** How hunts use faults on a plan's applications. Together these outweigh the faults of members about three to one. */
import type { App } from "../../model/apps.ts";
import type { Draw, FaultRanges } from "../../plan/ranges.ts";

/** Long enough for a lease of a few seconds to expire, and for the instance to outstay its time to step down. */
const PAST_A_LEASE = [3000, 15_000] as const;
/** A fault that acts once still needs a duration, during which the instance gets no other fault of its kind. */
const ONCE = [500, 3000] as const;

const leads = (app: App): boolean => app.leads !== undefined;
const hasView = (app: App): boolean => app.view !== undefined;
const hasProcess = ({ command }: App): boolean => command !== undefined;

/** Draws an application that `fits`, and one of its instances as the setting `key`. Null if none fits. */
function instance(draw: Draw, fits: (app: App) => boolean = hasProcess, key = "member"): object | null {
  const apps = (draw.plan.apps ?? []).filter((app) => hasProcess(app) && fits(app));
  if (apps.length === 0) return null;
  const app = draw.pick(apps);
  return { app: app.name, [key]: leads(app) && draw.chance(0.75) ? "holder" : "random" };
}

function withSettings(chosen: object | null, more: object): object | null {
  return chosen && { ...chosen, ...more };
}

/** By the name of the kind. */
export const APP_RANGES: Readonly<Record<string, FaultRanges>> = {
  partition: {
    weight: 40,
    durationMs: PAST_A_LEASE,
    settings: (draw) =>
      withSettings(instance(draw, hasProcess, "isolate"), { as: draw.pick(["drop", "drop", "reject"]) }),
  },
  pause: { weight: 20, durationMs: PAST_A_LEASE, settings: (draw) => instance(draw) },
  // One in three takes down the whole store instead.
  kill: {
    weight: 15,
    durationMs: [500, 10_000],
    settings: (draw) => (draw.chance(1 / 3) ? { member: "all" } : instance(draw)),
  },
  stop: { weight: 5, durationMs: ONCE, repeats: 2, settings: (draw) => instance(draw) },
  latency: {
    weight: 5,
    durationMs: [4000, 9000],
    settings: (draw) => withSettings(instance(draw), { delay: draw.duration(20, 600) }),
  },
  // A fault without effect makes a run inconclusive, so these two leave out applications that are known for the other.
  "revoke-lease": {
    weight: 25,
    durationMs: PAST_A_LEASE,
    settings: (draw) => instance(draw, (app) => leads(app) || !hasView(app)),
  },
  "compact-watch": {
    weight: 25,
    durationMs: ONCE,
    settings: (draw) => instance(draw, (app) => hasView(app) || !leads(app)),
  },
  "reset-connections": { weight: 10, durationMs: ONCE, settings: (draw) => instance(draw) },
  "lose-response": { weight: 5, durationMs: [2000, 6000], repeats: 2, settings: (draw) => instance(draw) },
};
