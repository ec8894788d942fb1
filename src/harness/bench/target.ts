/** One of the stores that a benchmark measures. */
import type { Access } from "../run/launch.ts";
import type { LoadedPlan } from "../run/plan-file.ts";

/** A plan that is bound to the target, and the credentials to reach it. */
export interface BenchTarget extends LoadedPlan {
  /** The target as the user wrote it, such as "etcd@3.7.3". */
  readonly name: string;
  readonly access: Access;
}
