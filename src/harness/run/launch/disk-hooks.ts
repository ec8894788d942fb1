/** Decides for every runtime whether etcd-ts is launched with its test hooks. */
import { setsWalSegments } from "../../plan/member-env.ts";
import type { RuntimeOptions } from "./model.ts";

/** The value of `ResolveContext.diskHooks` for a cluster with these options. */
export function needsDiskHooks(options: Pick<RuntimeOptions, "disks" | "failpoints" | "instruments" | "env">): boolean {
  const { disks, failpoints = false, instruments = false } = options;
  return disks?.injectable === true || failpoints || instruments || setsWalSegments(options);
}
