/** Targets as values, for tests that launch a cluster without a plan. */

import { readLaunchedTarget } from "../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { etcdTsCommand, HEALTHY } from "../../../src/harness/targets/etcd-ts.ts";
import { describeFound, describeTarget } from "../../../src/harness/targets/resolve.ts";
import type { Program, ServerBuild } from "../../../src/harness/targets/target.ts";

export const ETCD_TS: Program = {
  ...describeFound({ kind: "ts" }, TARGET_KINDS, { label: "etcd-ts" }),
  command: etcdTsCommand(null),
};

export const ETCD_TS_WITH_DISK_HOOKS: Program = { ...ETCD_TS, command: etcdTsCommand(HEALTHY) };

/** Describes a built-in target, written as in a plan. */
export function buildOf(text: string): ServerBuild {
  return describeTarget(readLaunchedTarget(text, TARGET_KINDS, "test"), TARGET_KINDS);
}
