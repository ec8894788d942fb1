/** The part of `whyImpossible` that concerns `clientTls` and `clients.tokens`. */
import { isExternal, isFileTarget, type LaunchedTarget, type Plan } from "../../model/plan.ts";
import { type SecurityFeature, securityOf, settingOf } from "../../model/security.ts";
import { variableOf } from "../../plan/effective-settings.ts";
import { formatTarget } from "../../plan/target.ts";
import { offeredSecurity } from "../../targets/security.ts";
import type { LoadedPlan } from "../plan-file.ts";

/** The flags that would replace a feature's keys, or make the members ask for a certificate that no client has. */
const CONFLICTING_FLAGS: Readonly<Partial<Record<SecurityFeature, readonly string[]>>> = {
  tls: ["cert-file", "key-file", "auto-tls", "client-cert-auth", "trusted-ca-file", "client-cert-allowed-hostname"],
  jwt: ["auth-token"],
};

/** Why `target`, which is the plan's own or one that it upgrades to, cannot be launched as the plan asks. */
export function whyNotSecured(target: LaunchedTarget, { plan, registry }: LoadedPlan): string | null {
  for (const feature of securityOf(plan)) {
    const setting = settingOf(feature);
    if (plan.runtime === "kubernetes") return `${setting} is not available in pods: use --runtime process or docker`;
    const conflict = conflictWith(feature, plan);
    if (conflict !== null) return `${setting} cannot be combined with ${conflict}: remove one of the two`;
    if (offeredSecurity(target, registry.targets).includes(feature)) continue;
    const reason = isFileTarget(target) ? `: its target file has no \`argumentsFor.${feature}\`` : "";
    return `${formatTarget(target, registry.targets)} does not support ${setting}${reason}`;
  }
  return null;
}

/** A running cluster stays as it is, so a plan that asks for TLS must not be measured on one without. */
export function whyEndpointsInsecure({ target, clientTls = false }: Plan): string | null {
  if (clientTls === false || !isExternal(target)) return null;
  if (target.endpoints.every((endpoint) => endpoint.startsWith("https:"))) return null;
  return "`clientTls` cannot change a cluster that is already running: use its https endpoints, with --cacert";
}

function conflictWith(feature: SecurityFeature, { flags = {}, env = {} }: Plan): string | null {
  for (const name of CONFLICTING_FLAGS[feature] ?? []) {
    if (name in flags) return `flags.${name}`;
    if (variableOf(name) in env) return `env.${variableOf(name)}`;
  }
  return null;
}
