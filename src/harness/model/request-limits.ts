/** The store's limits on a single request, and the refusals that a correct store owes to them. */
import { type AccountEntry, MIX } from "./account.ts";
import { isRefusalUnder, type LimitFlag } from "./etcd-errors.ts";

/** Stands for the requests of the recovery probe among a limit's `sources`. */
export const PROBE_SOURCE = "recovery probe";

/** A limit that some of a run's requests exceed, or may exceed. */
export interface ExceededLimit {
  readonly flag: LimitFlag;
  /** Null if it is unknown, as on an external cluster. */
  readonly value: number | null;
  /** The classes of the mix and the workloads that send such requests. */
  readonly sources: readonly string[];
}

export function sourceOf({ workload, shape }: Pick<AccountEntry, "workload" | "shape">): string {
  return workload === MIX ? shape : workload;
}

/** The limit that explains this error of a request of `source`, if any does. */
export function limitBehind(
  reason: string,
  source: string,
  limits: readonly ExceededLimit[] = [],
): ExceededLimit | undefined {
  return limits.find((limit) => limit.sources.includes(source) && isRefusalUnder(limit.flag, reason));
}

/** Such as "the store's max-request-bytes of 32768". */
export function limitText({ flag, value }: ExceededLimit): string {
  return `the store's ${flag}${value === null ? "" : ` of ${value}`}`;
}
