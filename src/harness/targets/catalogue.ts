/** The built-in kinds of target. */

import type { Target } from "../model/plan.ts";
import { targetForms } from "../plan/target.ts";
import { ENDPOINTS } from "./endpoints.ts";
import { ETCD_TS, MUTANT } from "./etcd-ts.ts";
import { TARGET_FILE } from "./file/kind.ts";
import { GO_ETCD } from "./go-etcd.ts";
import type { TargetKind } from "./target.ts";

export const TARGET_KINDS: readonly TargetKind<Target>[] = [ETCD_TS, MUTANT, GO_ETCD, TARGET_FILE, ENDPOINTS];

/** How the built-in targets are written, for `--help`. */
export const TARGET_FORMS: string = targetForms(TARGET_KINDS);
