/**
 * The capabilities that a plan can require of its cluster, each with the description that errors show when it is
 * missing.
 */
export const CAPABILITIES = {
  /** Needed to inject faults, or to change anything outside the plan's keys. */
  "own-cluster": "members that faultline launched",
} as const;
export type Capability = keyof typeof CAPABILITIES;
