/** The list of built-in checks. */

import { APP_EXITS } from "../apps/checks/exits.ts";
import { APP_FAILOVER } from "../apps/checks/failover.ts";
import { APP_FENCING } from "../apps/checks/fencing.ts";
import { APP_EXCLUSION } from "../apps/checks/holders.ts";
import { APP_VERIFY } from "../apps/checks/verify.ts";
import { APP_VIEW } from "../apps/checks/view.ts";
import { ADMIN_RESPONSES } from "./admin.ts";
import { AUTH } from "./auth.ts";
import { CONVERGED } from "./converged.ts";
import { HASHES } from "./hashes.ts";
import type { CheckKind } from "./kind.ts";
import { LEASE } from "./lease.ts";
import { LINEARIZABLE } from "./linearizable.ts";
import { LISTS } from "./lists.ts";
import { LOCK } from "./lock.ts";
import { RECIPES } from "./recipes/recipes.ts";
import { RESTARTED } from "./restarted.ts";
import { RESTORED } from "./restore/restore.ts";
import { SERIALIZABLE } from "./serializable.ts";
import { V2_LINEARIZABLE } from "./v2.ts";
import { WATCH } from "./watch.ts";

export const STORE_CHECKS: readonly CheckKind[] = [
  LINEARIZABLE,
  SERIALIZABLE,
  WATCH,
  CONVERGED,
  HASHES,
  LEASE,
  LISTS,
  LOCK,
  AUTH,
  V2_LINEARIZABLE,
  RECIPES,
  ADMIN_RESPONSES,
  RESTORED,
];

const APP_CHECKS: readonly CheckKind[] = [APP_EXCLUSION, APP_FAILOVER, APP_FENCING, APP_VIEW, APP_EXITS, APP_VERIFY];

export const CHECK_KINDS: readonly CheckKind[] = [...STORE_CHECKS, RESTARTED, ...APP_CHECKS];
