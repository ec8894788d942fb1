/** What the workload `v2` records in the history, and the check `v2` reads. */

/** The name of the workload's custom records. Each holds a `V2Operation`. */
export const V2_OPERATION = "v2-operation";

export type V2ReadMode = "quorum" | "plain";

/** A request to one register. No two requests write the same value. */
export type V2Request =
  | { readonly kind: "read"; readonly mode: V2ReadMode }
  | { readonly kind: "write"; readonly value: string }
  | { readonly kind: "cas"; readonly expected: string; readonly value: string };

export type V2Outcome =
  | { readonly kind: "written" }
  /** The value that a read returned, or that made a comparison fail; null if the key does not exist. */
  | { readonly kind: "found"; readonly value: string | null }
  /** No usable response. A write may still have taken effect, or may do so later. */
  | { readonly kind: "unknown"; readonly reason: string };

export interface V2Operation {
  readonly client: number;
  readonly member: string;
  readonly key: string;
  readonly request: V2Request;
  readonly outcome: V2Outcome;
}
