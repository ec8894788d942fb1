/**
 * Runs the rows that need certificates or tokens. Each combination of features gets a cluster of its own, so a feature
 * that breaks the store, or a row that crashes it, affects no other row.
 */
import { assert } from "../../base/assert.ts";
import { groupBy } from "../../base/group-by.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import type { BenchTarget } from "../bench/target.ts";
import { isExternal, isFileTarget, type Plan } from "../model/plan.ts";
import { FEATURE_NAMES, type SecurityFeature } from "../model/security.ts";
import { traitsOf } from "../model/store-traits.ts";
import { exitCodeOfError } from "../run/error.ts";
import type { SeriesContext } from "../run/series/series.ts";
import { SHIPPED_TARGETS } from "../targets/file/kind.ts";
import { offeredSecurity } from "../targets/security.ts";
import type { RowObservation } from "./result.ts";
import type { Row } from "./row.ts";
import { notTested, runRows } from "./runner.ts";
import { type Subject, type SubjectOptions, type UnplannedExit, withSubject } from "./subject.ts";

const EXIT_POLL_MS = 50;

/** A row that the target cannot be set up for. It has no result, and no verdict depends on it. */
export interface InapplicableRow {
  readonly id: string;
  readonly reason: string;
}

interface SecuredOptions extends SubjectOptions {
  readonly onRow: (row: Row) => void;
  /** The folder for the logs of a cluster on which this row was the first that is not supported. Default: none. */
  readonly logsFolderOf?: ((row: Row) => string) | undefined;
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
  // A shipped file gains arguments with a release of faultline, which must not fail a user's unchanged file.
  if (SHIPPED_TARGETS.includes(old.plan.target.source)) return null;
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
export async function runSecuredRows(
  rows: readonly Row[],
  target: BenchTarget,
  options: SecuredOptions,
  context: SeriesContext,
): Promise<ReadonlyMap<Row, RowObservation>> {
  const { plan } = target;
  const { signal } = context.interruption;
  // The members of a built-in target are all alike, but a target file's store may need its size.
  const small = { ...target, plan: { ...plan, faults: [], members: isFileTarget(plan.target) ? plan.members : 1 } };
  const observations = new Map<Row, RowObservation>();
  for (const group of groupBy(rows, ({ security }) => security?.join()).values()) {
    const pending = (): readonly Row[] => group.filter((row) => !observations.has(row));
    const launch = { ...options, security: group[0]?.security ?? [] };
    if (!signal.aborted) context.progress.log(`the next rows need a cluster with ${featuresText(launch.security)}`);
    try {
      while (pending().length > 0 && !signal.aborted)
        await withSubject(small, launch, context, async (subject) => {
          for (const [row, observation] of await runUntilExit(pending(), subject, options, signal))
            observations.set(row, observation);
        });
    } catch (error) {
      if (exitCodeOfError(error) === null) throw error;
      const [cause] = (error as Error).message.split("\n");
      const failure = notTested("prerequisite", `its cluster did not start: ${cause}`);
      if (!signal.aborted) for (const row of pending()) observations.set(row, failure);
    }
    for (const row of pending()) observations.set(row, notTested("stopped", "interrupted"));
  }
  return observations;
}

/** Observes at least the first row, and stops after one during which a process has exited. */
async function runUntilExit(
  rows: readonly Row[],
  { store, secured, firstExit, keepLogsIn }: Subject,
  { onRow, logsFolderOf, timeoutMs }: SecuredOptions,
  signal: AbortSignal,
): Promise<ReadonlyMap<Row, RowObservation>> {
  const observations = new Map<Row, RowObservation>();
  for (const row of rows) {
    const observation = (await runRows([row], { store, secured, outage: null, loadMs: 0, signal }, onRow)).get(row);
    assert(observation !== undefined, "every row has an observation");
    // A dying process loses its connections before its exit is reported.
    if (observation.cause === "no-response")
      await pollUntil(async () => firstExit(), { clock: nodeClock, intervalMs: EXIT_POLL_MS, timeoutMs, signal });
    const exit = firstExit();
    observations.set(row, exit === null ? observation : withExit(observation, exit));
    if (exit !== null) break;
  }
  const [failed] = [...observations].find(([, { status }]) => status !== "supported") ?? [];
  if (failed !== undefined && logsFolderOf !== undefined) keepLogsIn?.(logsFolderOf(failed));
  return observations;
}

/** An exit makes a row wrong. An earlier difference stays, so that a known crash cannot excuse it. */
function withExit(observation: RowObservation, exit: UnplannedExit): RowObservation {
  if (observation.status === "wrong") return { ...observation, exited: exit.member };
  const { exchanges, durationMs } = observation;
  const { member, reason } = exit;
  const difference = { kind: "exit", method: exchanges.at(-1)?.method ?? "", reason } as const;
  return { status: "wrong", detail: `${member} crashed: ${reason}`, difference, exited: member, exchanges, durationMs };
}
