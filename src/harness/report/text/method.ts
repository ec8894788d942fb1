/** Words how a run was measured, and how two methods differ. */
import { measureOf } from "../../metrics/measures.ts";
import type { Method } from "../../metrics/method.ts";
import { ORIGIN_TEXTS } from "../../model/build.ts";
import type { NetworkPath } from "../../model/proxies.ts";
import type { Environment } from "../../model/samples.ts";

export const PATH_TEXTS: Readonly<Record<NetworkPath, string>> = {
  direct: "without proxies",
  embedded: "through the embedded proxy",
  toxiproxy: "through Shopify's proxy",
};

const REDEFINED = "the measure's definition changed with this version of faultline";
const RETIMED = "latencies no longer include up to 1 ms of faultline's timer";

/** For example "without proxies". */
export function pathText({ path }: Pick<Environment, "path">): string {
  return path === undefined ? "on an unknown path" : PATH_TEXTS[path];
}

/** Why a metric's values cannot be compared across a change between two different methods. */
export function methodChangeText(metric: string, before: Method, after: Method): string {
  const reasons: string[] = [];
  if (before.path !== after.path)
    reasons.push(`the plan now runs ${after.path === undefined ? "through proxies" : PATH_TEXTS[after.path]}`);
  if (before.revision !== after.revision)
    reasons.push(measureOf(metric)?.isLatency === true && before.revision === undefined ? RETIMED : REDEFINED);
  if (before.origin !== after.origin) {
    const [from, to] = [before, after].map(({ origin = "source" }) => ORIGIN_TEXTS[origin]);
    reasons.push(`the origin of the release changed from "${from}" to "${to}"`);
  }
  return reasons.join(", and ");
}
