/** Connects the gateways of a run's instances to the meters of their calls. */
import type { Applications } from "../cluster/applications.ts";
import { CallMeter } from "../metrics/call-meter.ts";
import { CallTallies } from "../metrics/call-tallies.ts";
import type { AppIntervals } from "../metrics/intervals.ts";
import type { MeasuredApp } from "../metrics/summary.ts";
import { type App, instanceNames } from "../model/app.ts";

/** Call before the application starts. Its meters must be finished. */
export function measureCalls(
  app: App,
  apps: Pick<Applications, "onEvent" | "clusterOf">,
  nowNs: () => number,
  intervalsSoFar: () => AppIntervals,
  isOfTest: boolean,
): Omit<MeasuredApp, "views"> {
  const tallies = new CallTallies(intervalsSoFar);
  const meters = instanceNames(app).map((instance) => new CallMeter(instance, nowNs, tallies, isOfTest));
  apps.onEvent(({ kind, instance }) => {
    if (kind === "output") return;
    const meter = meters.find((one) => one.instance === instance);
    if (kind === "exited") meter?.exited();
    else if (kind === "paused" || kind === "resumed") meter?.frozen(kind === "paused");
    // The traffic before the first start is that of `prepare`.
    else if (kind === "started" && meter !== undefined) apps.clusterOf(app.name).trafficOf(instance).calls = meter;
  });
  return { app, tallies, meters };
}
