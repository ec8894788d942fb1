/** What a run records about the administrative requests of its faults, besides their entries in the account. */

/** `Refused`: an invalid request fails. `Unchanged`: MemberUpdate changes only the peer URLs. */
export const ADMIN_RULES = ["Refused", "Unchanged"] as const;
export type AdminRule = (typeof ADMIN_RULES)[number];

/** The fault's metrics that count the responses to which each rule was applied. */
export const RULE_METRICS: Readonly<Record<AdminRule, string>> = {
  Refused: "invalid requests",
  Unchanged: "member updates",
};

/** The consecutive failures of one request that fail a run. Raft may lose any single proposal. */
export const ADMIN_ATTEMPTS = 3;

/** The methods whose work grows with the store, and depends on its disk. */
export const STORE_SCANS: readonly string[] = ["Hash", "HashKV", "Defragment", "Snapshot", "Compact"];

/** A larger store may need more than the request timeout for one of `STORE_SCANS`. */
export const SCANNED_BYTES_MAX: number = 32 * 2 ** 20;

export type AdminFailure = { readonly member: string } & (
  | {
      /** A request failed `ADMIN_ATTEMPTS` times in a row, while its member served writes in one Raft term. */
      readonly kind: "admin-unserved";
      /** The name of the gRPC method: "MemberPromote". */
      readonly method: string;
      readonly waitedNs: number;
      /** The last error. */
      readonly reason: string;
      /** Set if that is no timeout, so that no delay explains it. Absent up to 0.4.0. */
      readonly isError?: true;
    }
  | {
      /** A Snapshot stream ended without an error, but what it delivered cannot be restored. */
      readonly kind: "backup-corrupt";
      readonly bytes: number;
    }
  | {
      /** A response broke a rule. */
      readonly kind: "admin-violation";
      readonly rule: AdminRule;
      /** What was sent, in words that are the same in every run: "MemberRemove of an unknown member". */
      readonly request: string;
    }
);

/** One line for the timeline and the verdict. */
export function adminFailureText(failure: AdminFailure): string {
  const { member } = failure;
  if (failure.kind === "admin-unserved") {
    const times = `${ADMIN_ATTEMPTS} times in a row in ${(failure.waitedNs / 1e9).toFixed(1)} s`;
    return `${failure.method} failed ${times} through ${member}, which served writes meanwhile; last error: ${failure.reason}`;
  }
  if (failure.kind === "backup-corrupt")
    return `a backup of ${failure.bytes} bytes from ${member} does not match its SHA-256`;
  return failure.rule === "Refused"
    ? `${member} accepted ${failure.request}, which it must refuse`
    : `${failure.request} through ${member} changed that member's role or peer URLs, although it asked for no change`;
}
