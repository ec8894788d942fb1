/**
 * The capabilities that a plan can require of its cluster, each with the description that errors show when it is
 * missing.
 */
export const CAPABILITIES = {
  /** Needed to inject faults, or to change anything outside the plan's keys. */
  "own-cluster": "members that faultline launched",
  /** Needed to send a request that kube-apiserver does not send. */
  "etcd-api": "the whole etcd API",
} as const;
export type Capability = keyof typeof CAPABILITIES;
