/** What the workloads beside the operation mix measure: lists, lease requests, and the handovers of locks. */
import type { OperationOutcome } from "./history.ts";

/** Their names in metrics, in display order. */
export const WORKLOAD_SUBJECTS = ["list", "list-unpaged", "grant", "keepalive", "revoke", "handover"] as const;
export type WorkloadSubject = (typeof WORKLOAD_SUBJECTS)[number];

export function isWorkloadSubject(name: string | undefined): name is WorkloadSubject {
  return WORKLOAD_SUBJECTS.some((subject) => subject === name);
}

/**
 * One finished list, lease request or handover. Only the metrics read it. The history cannot stand in for it, because
 * it neither links the pages of a list nor has the grants that failed.
 */
export interface Timing {
  readonly subject: WorkloadSubject;
  readonly member: string;
  readonly startNs: number;
  readonly endNs: number;
  /** Default: the time from the start to the end. */
  readonly latencyNs?: number;
  readonly outcome: { readonly kind: "ok" } | Exclude<OperationOutcome, { readonly kind: "ok" }>;
}
