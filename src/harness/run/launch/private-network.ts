/** Decides which plans need the private network namespace (host/private-network.ts), and which cannot run in it. */
import { isInPrivateNetwork, type NetworkUse } from "../../host/private-network.ts";
import { isExternal, isFileTarget, type Plan } from "../../model/plan.ts";
import { hasProxies } from "../../model/proxies.ts";
import { RunError } from "../error.ts";
import type { LoadedPlan } from "../plan-file.ts";
import { kindOf } from "./extra-targets.ts";

interface NetworkNeed {
  readonly use: NetworkUse;
  /** The setting that asks for it, as the subject of a message. */
  readonly setting: string;
}

const REDIRECT: NetworkNeed = { use: "redirect", setting: "`peerDialing: redirect`" };
const BLACKHOLE: NetworkNeed = { use: "drop", setting: "`as: blackhole`" };

export function redirectsPeers({ target }: Plan): boolean {
  return isFileTarget(target) && target.roles.some(({ isRedirected }) => isRedirected === true);
}

export function dropsPackets({ plan, registry }: LoadedPlan): boolean {
  return plan.faults.some(({ fault }) => kindOf(fault.kind, registry)?.dropsPackets?.(fault) === true);
}

/** The greatest need of these plans, or null if they have none. Without proxies, there is nothing to redirect to. */
export function networkNeedOf(plans: readonly LoadedPlan[]): NetworkNeed | null {
  if (plans.some(({ plan }) => hasProxies(plan) && redirectsPeers(plan))) return REDIRECT;
  return plans.some(dropsPackets) ? BLACKHOLE : null;
}

/** Why the plan cannot run in the namespace that it or another plan of its command needs, or null if it can. */
export function whyNotInPrivateNetwork({ target, runtime, apps = [] }: Plan, { setting }: NetworkNeed): string | null {
  const subject = `${setting} needs a private network namespace`;
  if (isExternal(target)) return `${subject}, from which a running cluster cannot be reached: test that one separately`;
  if (runtime !== "process")
    return `${subject}, which ${runtime === "docker" ? "containers" : "pods"} cannot join: use --runtime process`;
  const contained = apps.find(({ image }) => image !== undefined);
  if (contained === undefined) return null;
  return `${subject}, which containers cannot join: run the application ${contained.name} without its \`image\``;
}

/** Throws `RunError` if the plan needs the namespace, and its command has not entered it. */
export function requirePrivateNetwork(loaded: LoadedPlan): void {
  const need = networkNeedOf([loaded]);
  if (need === null || isInPrivateNetwork()) return;
  const instead = need === REDIRECT ? "a copy of the target file without that key" : "`as: drop`";
  throw new RunError(
    `${need.setting} needs a private network namespace, in which \`up\` and the library could not be reached: use ${instead} here, or \`faultline run\` with your program under \`apps\``,
    "usage",
  );
}
