/**
 * The names that a plugin cannot give to a kind: those in use in e8000bac, the first release with plugins. These lists
 * never grow, because a released plugin may have any other name. A later kind or key yields its name to the plugin.
 */

export type KindType = "target" | "fault" | "workload" | "check";

const TARGETS = "ts mutant etcd target-file endpoints";
const FAULTS = `partition bridge ring cut-clients pause kill power-loss stop rolling-restart fall-behind latency disk
  corrupt compact defragment save-snapshots quota change-users move-leader replace-member shrink grow upgrade failpoint
  nemesis`;
const FAULT_KEYS = "name phase role after at duration";
const WORKLOADS = "leases kubernetes compactions locks campaigns api v2 recipes";
const PLAN_KEYS = `name description target runtime proxy members resources flags env plugins seed keys clients phases
  thresholds faults checks`;
const CHECKS = "linearizable serializable watch converged hashes lease lists lock auth v2 recipes";
/** Verdicts and `shrink --check` use these names for outcomes that no registered check reports. */
const OUTCOMES = "liveness run crash";

export const RESERVED_NAMES: Readonly<Record<KindType, readonly string[]>> = {
  target: namesIn(TARGETS),
  fault: namesIn(FAULTS, FAULT_KEYS),
  workload: namesIn(WORKLOADS, PLAN_KEYS),
  check: namesIn(CHECKS, OUTCOMES),
};

function namesIn(...lists: readonly string[]): readonly string[] {
  return lists.flatMap((list) => list.split(/\s+/));
}
