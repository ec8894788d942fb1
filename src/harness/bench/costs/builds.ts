/** Finds a build for a comparison of costs, with the flags that it needs, and tells which measures are comparable. */
import type { CostMeasureName } from "../../model/costs.ts";
import type { LaunchedTarget, Plan, PlanFlags } from "../../model/plan.ts";
import { variableOf } from "../../plan/effective-settings.ts";
import { compareVersions } from "../../policy/known-issues.ts";
import { ETCD_TS_FORMAT } from "../../targets/etcd-ts.ts";
import { GO_ETCD_FORMAT } from "../../targets/go-etcd.ts";
import { describeTarget } from "../../targets/resolve.ts";
import type { ServerBuild } from "../../targets/target.ts";
import type { NamedTarget } from "../compare/options.ts";
import { type FindOptions, findBuild, type ResolvedBuild } from "../compare/qualify.ts";

const BATCH_FLAG = "compaction-batch-limit";
/**
 * The compaction batch size: four times the default, so that a batch takes as long on a fast disk as a default batch
 * does on a slow disk.
 */
const BATCH_REVISIONS = 4000;
/**
 * Each reading of the heap stops an etcd-ts leader for a full garbage collection. On a busy host, that outlasts the
 * default election timeout of one second, and an election ends the pair.
 */
const ETCD_TS_ELECTION_TIMEOUT_MS = 5000;
/** Earlier releases of Go etcd count most WAL bytes twice: when they buffer them, and when they flush the buffer. */
const COUNTS_WAL_BYTES_ONCE_SINCE = "3.6.0-rc.0";

/** `allTargets` are those that are compared with each other. Rejects as `findBuild` does. */
export function findCostBuild(
  named: NamedTarget,
  allTargets: readonly LaunchedTarget[],
  options: FindOptions,
): Promise<ResolvedBuild> {
  const { plan, registry } = options;
  const builds = allTargets.map((target) => describeTarget(target, registry.targets));
  return findBuild(named, {
    ...options,
    plan: { ...plan, flags: costFlags(plan, describeTarget(named.target, registry.targets), builds) },
  });
}

/**
 * The flags of `build`: those that let its heap be read, and the compaction batch size only if all `builds` accept it,
 * because that changes their work. The plan's own flags override them all.
 */
export function costFlags(
  { flags = {}, env = {} }: Plan,
  build: ServerBuild,
  builds: readonly ServerBuild[],
): PlanFlags {
  const isFree = (flag: string): boolean =>
    [flag, `experimental-${flag}`].every((name) => !(name in flags || variableOf(name) in env));
  const hasProfiles = build.capabilities.includes("cpu-profiles");
  const isEtcdTs = build.dataFormat === ETCD_TS_FORMAT;
  const haveBatches = builds.every(({ dataFormat }) => dataFormat === GO_ETCD_FORMAT);
  return {
    ...(hasProfiles && isFree("enable-pprof") && { "enable-pprof": true }),
    ...(haveBatches && isFree(BATCH_FLAG) && { [BATCH_FLAG]: BATCH_REVISIONS }),
    ...(isEtcdTs && isFree("election-timeout") && { "election-timeout": ETCD_TS_ELECTION_TIMEOUT_MS }),
    ...flags,
  };
}

/** The measures whose counters two builds define differently. A version is undefined unless the build is Go etcd. */
export function measuresDefinedDifferently(versions: readonly (string | undefined)[]): readonly CostMeasureName[] {
  const countTwice = versions.map(
    (version) => version !== undefined && compareVersions(version, COUNTS_WAL_BYTES_ONCE_SINCE) < 0,
  );
  return new Set(countTwice).size > 1 ? ["wal-bytes"] : [];
}
