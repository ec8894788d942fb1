/** Identifies a suite, so that a suite run is resumed, and shards are merged, only if it is unchanged. */
import { createHash } from "node:crypto";
import { hashedForms, OLD_PLAN } from "../../model/old-spellings.ts";
import { isFileTarget } from "../../model/plan.ts";
import { hashedPlan } from "../../plan/record.ts";
import {
  comparesPrevious,
  type EntryGroup,
  entryGroups,
  isBugPlan,
  limitsOf,
  type PortableEntry,
  skipsIfUnsupported,
} from "../entry.ts";
import type { Suite } from "../suite.ts";

/**
 * A hash of everything that decides what runs and what passes. It leaves out the budget and the paths of plans and
 * plugins, which may differ between machines; a plugin counts by its content. Of a known failure, it leaves out what
 * only messages use.
 */
export function digestOf(suite: Suite): string {
  return hashOf(hashedText(suite, OLD_PLAN.name));
}

/** `digestOf`, and each other digest that an earlier release may have stored for the same suite. */
export function possibleDigests(suite: Suite): readonly string[] {
  // Up to 0.9.0, `regressions` defaulted to `warn` in every suite. It changes no run, only the verdict at the end.
  const variants = suite.failsOnRegression ? [suite, { ...suite, failsOnRegression: false }] : [suite];
  const texts = variants.flatMap((one) => [OLD_PLAN.name, OLD_PLAN.standard].map((name) => hashedText(one, name)));
  return texts.flatMap((text) => hashedForms(text)).map(hashOf);
}

/** A hash of what one entry runs and checks. The fingerprint alone leaves out the checks. */
export function planDigestOf(entry: PortableEntry): string {
  if (entry.kind === "simulation") return hashOf(JSON.stringify(entry.simulation));
  const { fingerprint, scale, thresholds, plan } = entry;
  return hashOf(JSON.stringify([fingerprint.id, scale, thresholds, plan.checks, plan.failOnLog, plan.thresholds]));
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}

/** `selfCheck` is the name under which the default plan of `mustFail` is hashed. */
function hashedText(suite: Suite, selfCheck: string): string {
  const { entries, against, known, failsOnRegression, accepted, pluginHashes } = suite;
  const named = entries.map((entry) =>
    entry.part === "mustFail" && entry.name === OLD_PLAN.standard
      ? { ...entry, name: selfCheck, plan: { ...entry.plan, name: selfCheck } }
      : entry,
  );
  const plans = entryGroups(named).map((group) => hashedFields(group, pluginHashes));
  const matching = known.map((entry) => ({ ...entry, reason: undefined, blankKeys: undefined }));
  return JSON.stringify([plans, against, matching, failsOnRegression, accepted]);
}

/** The names and the order of these fields must stay, or the suite runs of earlier releases would not resume. */
function hashedFields(group: EntryGroup, pluginHashes: Suite["pluginHashes"]): object {
  const [entry] = group;
  const { part, name, scale, thresholds, metrics, isOptional, isCore, plan } = entry;
  const target = isFileTarget(plan.target) ? { ...plan.target, source: "" } : plan.target;
  const plugins = plan.plugins?.map((file) => pluginHashes.get(file));
  return {
    part,
    name,
    scale,
    targets: group.map((one) => one.target),
    thresholds,
    limits: limitsOf(entry),
    figures: metrics,
    ...(entry.kind === "hunts" && { includeKnownBugs: entry.includeKnownBugs }),
    ...(entry.kind === "compare" && { keepFaults: entry.keepFaults }),
    isOptional,
    ...(entry.kind === "conformance" && { conformance: entry.conformance }),
    ...(entry.kind === "simulation" && { simulation: entry.simulation }),
    isCore,
    ...(isBugPlan(entry) && { isBugPlan: true }),
    ...(comparesPrevious(entry) && { comparesPrevious: true }),
    ...(skipsIfUnsupported(entry) && { skipsIfUnsupported: true }),
    plan: { ...hashedPlan({ ...plan, target }), plugins },
  };
}
