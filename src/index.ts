/**
 * The package's entry point: the library, and what plugins are written with. See library.md and extending.md
 * in docs/guide.
 */
// biome-ignore-all lint/performance/noBarrelFile: this is the public API; no file in src imports it.

export { z } from "zod";
export type { Duration } from "./base/duration.ts";
export type { CheckKind, CheckReport } from "./harness/checks/kind.ts";
export type { LaunchedCluster } from "./harness/cluster/cluster.ts";
export { clientProxy, peerProxy } from "./harness/cluster/proxies.ts";
export type { ActiveFault, FaultContext, FaultKind } from "./harness/faults/fault.ts";
export { chooseMember } from "./harness/faults/members/choose.ts";
export type { RunHistory } from "./harness/history/run-history.ts";
export type { Workload, WorkloadContext, WorkloadKind } from "./harness/load/kind.ts";
export type { CustomRecord, OperationRecord } from "./harness/model/history.ts";
export type { Metric } from "./harness/model/metric.ts";
export type { Outcome, Status } from "./harness/model/outcome.ts";
export type { Plan } from "./harness/model/plan.ts";
export type { Samples } from "./harness/model/samples.ts";
export type { CheckResult, Finding, Verdict } from "./harness/model/verdict.ts";
export { duration } from "./harness/plan/duration.ts";
export { PlanError } from "./harness/plan/error.ts";
export type { Activity, ActivitySign, Draw, FaultRanges, Hold, Ranges } from "./harness/plan/ranges.ts";
export type { Plugin } from "./harness/plugins/plugin.ts";
export { RunError } from "./harness/run/error.ts";
export type { LoadedPlan } from "./harness/run/plan-file.ts";
export type { HistoryFormat } from "./harness/stored/import/formats.ts";
export { etcdFlags } from "./harness/targets/command-line.ts";
export type { MemberSettings, ServerBuild, TargetKind } from "./harness/targets/target.ts";
// A project that emits declarations must be able to name every type that it can infer.
export type { WithAnyStrings } from "./library/checked.ts";
export {
  type LaunchOptions,
  launchCluster,
} from "./library/cluster.ts";
export type * from "./library/plan-input.ts";
export type { FaultRequest } from "./library/plan-types.ts";
export {
  type CheckOptions,
  check,
  type LoadPlanOptions,
  loadPlan,
  type PlanSource,
  type RunOptions,
  type RunResult,
  run,
} from "./library/run.ts";
export type { TestClient, TestCluster, TestMember } from "./library/test-cluster.ts";
export type { EventTimes, TestResult } from "./library/test-events.ts";
export type { FaultHandle } from "./library/test-faults.ts";
