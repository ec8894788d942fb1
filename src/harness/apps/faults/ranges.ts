/** What the faults' `appRanges` share. Together their weights exceed those on members about three to one. */

import type { Draw } from "../../plan/ranges.ts";
import type { App } from "../model/app.ts";
import type { TrafficKind } from "../model/traffic.ts";

/** Long enough for a lease of a few seconds to expire, and for the instance to outstay its time to step down. */
export const PAST_A_LEASE = [3000, 15_000] as const;
/** A fault that acts once still needs a duration, during which the instance gets no other fault of its kind. */
export const ONCE = [500, 3000] as const;

/** A hunt does not wait for longer leases, because one plan would take much of its budget. */
const AWAITED_TTL_MAX_MS = 120_000;

export const leads = (app: App): boolean => app.leads !== undefined;
export const hasView = (app: App): boolean => app.view !== undefined;
export const hasProcess = ({ command }: App): boolean => command !== undefined;

/** Draws an application that `fits`, and one of its instances as the setting `key`. Null if none fits. */
export function drawInstance(
  draw: Draw,
  fits: (app: App) => boolean = hasProcess,
  key = "member",
): { readonly app: string } | null {
  const apps = (draw.plan.apps ?? []).filter((app) => hasProcess(app) && fits(app));
  if (apps.length === 0) return null;
  const app = draw.pick(apps);
  return { app: app.name, [key]: leads(app) && draw.chance(0.75) ? "holder" : "random" };
}

/**
 * Like `drawInstance`, for a fault that has no effect unless the instance sends this kind of request. `isLikely`
 * decides for an application whose traffic is unknown.
 */
export function drawSender(draw: Draw, kind: TrafficKind, isLikely: (app: App) => boolean = hasProcess): object | null {
  const chosen = drawInstance(draw, (app) => {
    const traffic = draw.trafficOf(app.name);
    return traffic === undefined ? isLikely(app) : kind in traffic.senders;
  });
  if (chosen === null) return null;
  const senders = draw.trafficOf(chosen.app)?.senders[kind] ?? "all";
  return senders === "all" ? chosen : { ...chosen, member: senders === "holder" ? "holder" : "random" };
}

/** Whether the instance that a fault's settings select can be expected to have a lease that soon expires. */
export function hasExpiringLease(draw: Draw, settings: object): boolean {
  const traffic = "app" in settings ? draw.trafficOf(String(settings.app)) : undefined;
  if (traffic === undefined || traffic.ttlMs === 0 || traffic.ttlMs > AWAITED_TTL_MAX_MS) return false;
  return traffic.senders.lease === "all" || Object.values(settings).includes("holder");
}

export function withSettings(chosen: object | null, more: object): object | null {
  return chosen && { ...chosen, ...more };
}
