/**
 * Measures the outages and recoveries of a stored run again, because releases up to 0.9.0 could get them wrong. That is
 * impossible for a run in epochs, and for an application's calls, which are not stored.
 */

import { disruptionsOf } from "../../checks/liveness/disruptions.ts";
import { RECOVERY_ELECTIONS } from "../../checks/liveness/liveness.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import { MEASURES, measureOf } from "../../metrics/measures.ts";
import { samplesOf } from "../../metrics/samples.ts";
import { readThresholds } from "../../metrics/thresholds.ts";
import type { AccountEntry } from "../../model/account.ts";
import type { RequestOutages } from "../../model/request-outages.ts";
import type { IntervalSummary, Samples } from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";
import type { Registry } from "../../registry.ts";
import { electionTimeoutMsOf } from "../observe/recovery.ts";
import { samplesSettingsOf } from "./samples.ts";

const REMEASURED = [MEASURES.outage, MEASURES.recovery, MEASURES["catch-up"]];

/**
 * `samples` with today's outages, recovery and catch-up. They stay as they are if no threshold needs those, or if they
 * tell idle gaps from outages, and so are today's.
 */
export function withOutagesRemeasured(
  samples: Samples,
  { plan, events }: Pick<StoredRun, "plan" | "events">,
  registry: Registry,
  { header: { members }, operations }: RunHistory,
  entries: readonly AccountEntry[] | undefined,
): Samples {
  const isNeeded = readThresholds(plan).thresholds.some(({ figure }) =>
    REMEASURED.some((row) => row === measureOf(figure)),
  );
  if (!isNeeded || samples.stretches?.some(({ idleGapsNs }) => idleGapsNs !== undefined)) return samples;
  const electionTimeoutNs = electionTimeoutMsOf(plan, registry) * 1e6;
  const disrupted = disruptionsOf(events, members, plan.faults, RECOVERY_ELECTIONS * electionTimeoutNs).spans.spans;
  const input = { ...samples, ...samplesSettingsOf(plan), events, electionTimeoutNs, disrupted, entries, cpu: [] };
  const fresh = samplesOf(input, operations, new WatchEvents(operations.texts));
  const { recoveryNs: _, ...kept } = samples;
  const { stretches, total, healthy, openLoop } = samples;
  const { recoveryNs, recoveryFrom, unrecovered, catchUp } = fresh;
  return {
    ...kept,
    ...(stretches && { stretches: stretches.map((one) => withOutagesOf(one, namesake(one, fresh.stretches))) }),
    ...(total && { total: withOutagesOf(total, fresh.total) }),
    ...(healthy && { healthy: withOutagesOf(healthy, fresh.healthy) }),
    ...(openLoop && { openLoop: withOutagesOf(openLoop, fresh.openLoop) }),
    ...(recoveryNs !== undefined && { recoveryNs }),
    ...(recoveryFrom !== undefined && { recoveryFrom }),
    ...(unrecovered !== undefined && { unrecovered }),
    ...(catchUp && { catchUp }),
  };
}

function withOutagesOf<Summary extends IntervalSummary>(stored: Summary, fresh: IntervalSummary | undefined): Summary {
  const { places, sides } = stored;
  return {
    ...stored,
    ...outagesOf(fresh),
    ...(places && { places: places.map((one) => ({ ...one, ...outagesOf(namesake(one, fresh?.places)) })) }),
    ...(sides && { sides: sides.map((one) => ({ ...one, ...outagesOf(namesake(one, fresh?.sides)) })) }),
  };
}

function outagesOf(fresh: RequestOutages | undefined): Partial<RequestOutages> {
  if (fresh === undefined) return {};
  const { outagesNs, outageNs, idleGapsNs = {}, outagesUntilHeal = [], unendedOutages = [] } = fresh;
  return { outagesNs, ...(outageNs !== undefined && { outageNs }), idleGapsNs, outagesUntilHeal, unendedOutages };
}

function namesake<Named extends { readonly name: string }>(
  { name }: Named,
  all: readonly Named[] = [],
): Named | undefined {
  return all.find((one) => one.name === name);
}
