/** Tells whether a launched cluster keeps its data on the disk of its run folder. */
import type { Cluster } from "../../cluster/cluster.ts";
import { procFile } from "../../host/pid.ts";
import type { Plan } from "../../model/plan.ts";
import { isVolumeOnDeviceOf } from "../../runtimes/docker/storage.ts";
import { usesVolumes } from "./possible.ts";

/** Processes write to `folder` itself. A volume may be in memory, on another disk or on another machine. */
export function hasDataOnDiskOf(folder: string, { launched }: Cluster, plan: Plan): boolean {
  const memberPids = launched?.memberPids ?? [];
  return !usesVolumes(plan) || memberPids.some((pid) => isVolumeOnDeviceOf(folder, procFile(pid, "mountinfo")));
}
