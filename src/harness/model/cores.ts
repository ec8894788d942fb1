/** Describes a host's cores, and the limit that a cpuset or a CPU quota puts on them. */
import type { OfKind } from "./qualifiers.ts";
import type { MachineEnvironment } from "./samples.ts";

export type CpuLimit = OfKind<"cpu-limit">;
type Cores = Pick<MachineEnvironment, "cores" | "usableCores">;

/** The usable cores if they are fewer than the host has. Null without a limit, and in runs of earlier versions. */
export function cpuLimitOf({ cores, usableCores = cores }: Cores): number | null {
  return usableCores < cores ? usableCores : null;
}

/** The limit that a run was up against whenever it was throttled, or had no CPU left. */
export function reachedCpuLimit(host: Cores & Pick<MachineEnvironment, "hiddenCpuLimit">): CpuLimit {
  const { cores, usableCores = cores, hiddenCpuLimit } = host;
  return {
    kind: "cpu-limit",
    cores: hiddenCpuLimit ?? usableCores,
    ...(hiddenCpuLimit !== undefined && { isHidden: true }),
  };
}

/** Such as "the host's CPU limit of 0.25 cores", or "a hidden CPU limit of about 0.24 cores". */
export function cpuLimitText({ cores, isHidden }: Omit<CpuLimit, "kind">): string {
  const size = `${formatCores(cores)} ${cores === 1 ? "core" : "cores"}`;
  return isHidden ? `a hidden CPU limit of about ${size}` : `the host's CPU limit of ${size}`;
}

/** Such as "8 cores", or "8 cores, 1.5 usable". */
export function coresText(host: Cores): string {
  const limit = cpuLimitOf(host);
  return limit === null ? `${host.cores} cores` : `${host.cores} cores, ${formatCores(limit)} usable`;
}

/** Kubernetes sets limits in thousandths of a core. */
export function formatCores(cores: number): string {
  return String(Number(cores.toFixed(3)));
}
