/** What a part of a plan may need of the cluster under it, as somebody is told who does not have it. */
export const CAPABILITIES = {
  /** To be broken, or changed beyond the keys of the plan. */
  "own-cluster": "members that faultline launched",
} as const;
export type Capability = keyof typeof CAPABILITIES;
