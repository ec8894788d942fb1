/** Classifies and describes stalls: the periods in which the host withheld CPU or disk time from a run. */
import type { HostStall } from "./samples.ts";

/**
 * The share of the load outside throttling from which its throughput stands for that of the whole. Less proves nothing,
 * because even a frugal store takes most of a small quota in some windows, such as the first ones of a phase.
 */
export const UNTHROTTLED_SHARE_MIN = 0.4;

const LABELS: Readonly<Record<NonNullable<HostStall["cause"]> | HostStall["resource"], string>> = {
  cpu: "short of CPU",
  disk: "disk stalled",
  freeze: "frozen",
  stop: "processes stopped from outside",
  neighbours: "CPU taken by other programs",
  steal: "CPU taken by the hypervisor",
  throttling: "throttled by the host's CPU quota",
  "slow-disk": "slow syncs",
};

/** Whether processes did not run at all. Their peers then drop connections, and leases expire. */
export function isHalt({ cause }: HostStall): boolean {
  return cause === "freeze" || cause === "stop";
}

/** Whether the members only ran more slowly, which does not show that their clients were delayed. */
export function isContention(stall: HostStall): boolean {
  return stall.cause !== undefined && !isHalt(stall);
}

/** Such as "frozen for 5.2 s, disk stalled for 0.6 s". */
export function stallsText(stalls: readonly HostStall[]): string {
  const totalsNs = new Map<string, number>();
  for (const { cause, resource, startNs, endNs } of stalls) {
    const label = LABELS[cause ?? resource];
    totalsNs.set(label, (totalsNs.get(label) ?? 0) + endNs - startNs);
  }
  return [...totalsNs].map(([label, totalNs]) => `${label} for ${(totalNs / 1e9).toFixed(1)} s`).join(", ");
}
