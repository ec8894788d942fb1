/** The steps between a cluster's launch and its load, which a run and a comparison's benchmark run share. */
import { identifyStore } from "../cluster/implementation.ts";
import type { LoadDriver } from "../load/driver.ts";
import type { HistoryHeader } from "../model/history.ts";
import type { MemberProfile } from "../model/profile.ts";
import { headerOf } from "./evaluate/samples.ts";
import type { Journal } from "./journal.ts";
import type { SystemUnderTest } from "./launch/launch.ts";
import { type LoadContext, type LoadResult, runLoad } from "./observe/load.ts";
import { recordMissingCalls } from "./observe/missing-calls.ts";
import type { Profiler } from "./observe/profiler.ts";
import type { LoadedPlan } from "./plan-file.ts";

export interface ProfiledLoad extends LoadResult {
  readonly profiles: readonly MemberProfile[];
}

/**
 * Finds out which store this is, and records the calls that it lacks. Resolves with a function that gives the header of
 * the run's history, once the load's clients are connected.
 */
export async function inspectStore(
  loaded: LoadedPlan,
  subject: SystemUnderTest,
  journal: Journal,
): Promise<(run: string, driver: LoadDriver) => HistoryHeader> {
  const { plan, registry } = loaded;
  const implementation = await identifyStore(plan.target, registry.targets, subject.cluster);
  await recordMissingCalls(loaded, subject.cluster, journal);
  return (run, driver) => ({ ...headerOf(run, plan, registry, driver, subject), implementation });
}

/** Like `runLoad`. It stops the profiler, if there is one, however the load ends. */
export async function runProfiledLoad(context: LoadContext, profiler: Profiler | null): Promise<ProfiledLoad> {
  const onEvent: LoadContext["onEvent"] = (event, cluster) => {
    profiler?.happened(event);
    context.onEvent?.(event, cluster);
  };
  let load: LoadResult;
  let profiles: readonly MemberProfile[];
  try {
    load = await runLoad({ ...context, onEvent, isProfiled: profiler !== null });
  } finally {
    profiles = (await profiler?.stop()) ?? [];
  }
  return { ...load, profiles };
}
