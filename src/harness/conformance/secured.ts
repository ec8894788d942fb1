/**
 * Runs the rows that need certificates or tokens. Each combination of features gets a cluster of its own, so a feature
 * that breaks the store, or a row that crashes it, affects no other row.
 */
import type { BenchTarget } from "../bench/target.ts";
import { isExternal, isFileTarget, type Plan } from "../model/plan.ts";
import { FEATURE_NAMES, type SecurityFeature } from "../model/security.ts";
import { traitsOf } from "../model/store-traits.ts";
import { offeredSecurity } from "../targets/security.ts";
import { type ClusterSetup, type Observations, observeRows } from "./clusters.ts";
import type { RowObservation } from "./result.ts";
import type { Row } from "./row.ts";
import type { Subject } from "./subject.ts";

/** A row that the target cannot be set up for. It has no result, and no verdict depends on it. */
export interface InapplicableRow {
  readonly id: string;
  readonly reason: string;
}

/** Decides from declarations alone, so that no failure of a store can take a row out of its verdict. */
export function whyInapplicable(row: Row, { target, runtime }: Plan, offered: Subject["security"]): string | null {
  const { security, logsIn } = row;
  if (security === undefined) return null;
  if (isExternal(target)) return "faultline does not launch this cluster";
  const missing = security.find((feature) => !offered.includes(feature));
  if (missing !== undefined && isFileTarget(target)) return `the target file has no argumentsFor.${missing}`;
  if (missing !== undefined) return `this build has no flag for ${FEATURE_NAMES[missing]}`;
  if (security.includes("httpListener") && runtime === "docker" && !isFileTarget(target))
    return "a member's container publishes only one port";
  const { profile, lacks } = traitsOf(target);
  // A store that offers tokens has users, whatever its profile.
  if (logsIn && profile === "kubernetes" && !offered.includes("jwt")) return "the profile kubernetes has no users";
  if (logsIn && lacks?.includes("auth.login")) return "the store lacks auth.login";
  return null;
}

/** A target file that drops arguments would take their rows out of a gate. Returns that as a sentence, or null. */
export function whySecuresLess(old: BenchTarget, changed: BenchTarget): string | null {
  if (!isFileTarget(old.plan.target) || !isFileTarget(changed.plan.target)) return null;
  const kept = offeredSecurity(changed.plan.target, changed.registry.targets);
  const lost = offeredSecurity(old.plan.target, old.registry.targets).filter((feature) => !kept.includes(feature));
  if (lost.length === 0) return null;
  return `${changed.name} promises less than ${old.name}: it gives up the arguments for ${featuresText(lost)}`;
}

function featuresText(features: readonly SecurityFeature[]): string {
  const named = features.filter((feature) => feature !== "tls" || !features.includes("mutualTls"));
  return new Intl.ListFormat("en-GB").format(named.map((feature) => FEATURE_NAMES[feature]));
}

/** Observes each row. Rejects only for a bug in faultline. */
export async function runSecuredRows(rows: readonly Row[], setup: ClusterSetup): Promise<Observations> {
  const { target, context } = setup;
  const { plan } = target;
  // The members of a built-in target are all alike, but a target file's store may need its size.
  const small = { ...target, plan: { ...plan, members: isFileTarget(plan.target) ? plan.members : 1 } };
  const observations = new Map<Row, RowObservation>();
  for (const group of Map.groupBy(rows, ({ security }) => security?.join()).values()) {
    const security = group[0]?.security ?? [];
    if (!context.interruption.signal.aborted)
      context.progress.log(`the next rows need a cluster with ${featuresText(security)}`);
    for (const [row, observation] of await observeRows(group, { ...setup, target: small, security }))
      observations.set(row, observation);
  }
  return observations;
}
