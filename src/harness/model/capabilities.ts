/** What a plan can require of its cluster. */
import type { ApiRow } from "./api-rows.ts";

/** Each has the description that errors show when it is missing. */
export const CAPABILITIES = {
  /** Needed to inject faults, or to change anything outside the plan's keys. */
  "own-cluster": "members that faultline launched",
  /** Needed to send a request that kube-apiserver does not send. */
  "etcd-api": "the whole etcd API",
} as const;

/** A row of `faultline conformance` is needed to send its requests. A store has every row that it does not lack. */
export type Capability = keyof typeof CAPABILITIES | ApiRow;
