/** Decides which runs have proxies. A proxy adds latency and takes CPU, so a run that cannot use one has none. */
import { isExternal, isFileTarget, type Plan } from "./plan.ts";

/** What a run's traffic passed through: nothing, the embedded proxy or Shopify's. */
export type NetworkPath = "direct" | "embedded" | "toxiproxy";

/** The path that a run of the plan takes. */
export function plannedPath(plan: Plan): NetworkPath {
  if (!hasProxies(plan)) return "direct";
  return plan.proxy === "toxiproxy" ? "toxiproxy" : "embedded";
}

/**
 * Whether the plan's links go through proxies. Either all do or none: proxies between the members alone would slow
 * linearizable reads, but not serializable ones. A plugin may use the proxies without declaring it.
 */
export function hasProxies({ target, runtime, proxy, faults, topology, apps = [], plugins = [] }: Plan): boolean {
  if (isExternal(target)) return false;
  if (runtime !== "process" || proxy !== "auto") return true;
  return faults.length > 0 || topology !== undefined || apps.length > 0 || plugins.length > 0;
}

/** Whether the proxy runs in a container. That of a target file's containers runs on the host. */
export function hasProxyContainer(plan: Plan): boolean {
  return hasProxies(plan) && plan.runtime === "docker" && !isFileTarget(plan.target);
}

/** Gives a launched cluster proxies. The plan names them, so that its stored copy repeats the run as it was. */
export function withProxies(plan: Plan): Plan {
  return isExternal(plan.target) || hasProxies(plan) ? plan : { ...plan, proxy: "embedded" };
}

/**
 * Gives the plan proxies if one of the plans that it is `compared` with needs them. One that names its proxy does not
 * count: if only some do, the proxy is the setting under comparison.
 */
export function onSamePath(plan: Plan, compared: readonly Plan[]): Plan {
  return compared.some((other) => other.proxy === "auto" && hasProxies(other)) ? withProxies(plan) : plan;
}
