/** Describes a host's cores, and the limit that a cpuset or a CPU quota puts on them. */
import type { MachineEnvironment } from "./samples.ts";

type Cores = Pick<MachineEnvironment, "cores" | "usableCores">;

/** The usable cores if they are fewer than the host has. Null without a limit, and in runs of earlier versions. */
export function cpuLimitOf({ cores, usableCores = cores }: Cores): number | null {
  return usableCores < cores ? usableCores : null;
}

/** Such as "the host's CPU limit of 0.25 cores". */
export function cpuLimitText(limit: number): string {
  return `the host's CPU limit of ${formatCores(limit)} ${limit === 1 ? "core" : "cores"}`;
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
