/** The built-in kinds of fault. Their order determines which faults a seed selects. */

import { alsoOnApps } from "../apps/faults/on-app.ts";
import { CAPABILITIES } from "../model/capabilities.ts";
import { firstMissing, type HasTraits, traitsOf } from "../model/store-traits.ts";
import type { BuiltInFault, FaultKind } from "./fault.ts";
import { ADMIN } from "./kinds/admin.ts";
import { BRIDGE } from "./kinds/bridge.ts";
import { CHANGE_AND_RESTART } from "./kinds/change-and-restart.ts";
import { CHANGE_USERS } from "./kinds/change-users.ts";
import { CLOCK } from "./kinds/clock.ts";
import { COMPACT } from "./kinds/compact.ts";
import { COMPACT_WATCH } from "./kinds/compact-watch.ts";
import { CORRUPT } from "./kinds/corrupt.ts";
import { CUT_CLIENTS } from "./kinds/cut-clients.ts";
import { CUT_LINK } from "./kinds/cut-link.ts";
import { DEFRAGMENT } from "./kinds/defragment.ts";
import { DELAY_LOCKS } from "./kinds/delay-locks.ts";
import { DISK } from "./kinds/disk.ts";
import { FAILPOINT } from "./kinds/failpoint.ts";
import { FALL_BEHIND } from "./kinds/fall-behind.ts";
import { GROW } from "./kinds/grow.ts";
import { KILL } from "./kinds/kill.ts";
import { LATENCY } from "./kinds/latency.ts";
import { LOSE_RESPONSE } from "./kinds/lose-response.ts";
import { MOVE_LEADER } from "./kinds/move-leader.ts";
import { NEMESIS, nemesisOf } from "./kinds/nemesis.ts";
import { PACKET_LOSS } from "./kinds/packet-loss.ts";
import { PARTITION } from "./kinds/partition.ts";
import { PAUSE } from "./kinds/pause.ts";
import { POWER_LOSS } from "./kinds/power-loss.ts";
import { QUOTA } from "./kinds/quota.ts";
import { RECONFIGURE } from "./kinds/reconfigure.ts";
import { REPLACE_MEMBER } from "./kinds/replace-member.ts";
import { RESET_CONNECTIONS } from "./kinds/reset-connections.ts";
import { RESTORE } from "./kinds/restore.ts";
import { REVOKE_LEASE } from "./kinds/revoke-lease.ts";
import { RING } from "./kinds/ring.ts";
import { ROLLING_RESTART } from "./kinds/rolling-restart.ts";
import { SAVE_SNAPSHOTS } from "./kinds/save-snapshots.ts";
import { SHRINK } from "./kinds/shrink.ts";
import { STOP } from "./kinds/stop.ts";
import { KILL_AT_LOCK, PAUSE_AT_LOCK } from "./kinds/stop-at-lock.ts";
import { UPGRADE } from "./kinds/upgrade.ts";

/** Why the store's profile excludes the fault's requests, or which of them it lacks. Null if it accepts them. */
export function whyNotOffered(kind: FaultKind, settings: unknown, store: HasTraits): string | null {
  const ofProfile = kind.clusterNeeds?.includes("etcd-profile") === true ? (["etcd-api"] as const) : [];
  const missing = firstMissing(store, [...ofProfile, ...(kind.requiresWith?.(settings) ?? [])]);
  if (missing === "etcd-api")
    return `needs ${CAPABILITIES[missing]}, and the target has the profile ${traitsOf(store).profile}`;
  return missing === null ? null : `needs ${missing}, which the target lacks`;
}

/** Makes a fault refuse the builds that do not accept its requests. */
export function withProfileCheck<Kind extends FaultKind>(kind: Kind): Kind {
  if (kind.clusterNeeds?.includes("etcd-profile") !== true && kind.requiresWith === undefined) return kind;
  return {
    ...kind,
    refuse: (settings, builds) =>
      whyNotOffered(kind, settings, builds.initial) ?? kind.refuse?.(settings, builds) ?? null,
  };
}

const KINDS: readonly BuiltInFault[] = [
  alsoOnApps(PARTITION, "links", "isolate"),
  BRIDGE,
  RING,
  CUT_CLIENTS,
  alsoOnApps(PAUSE, "process"),
  alsoOnApps(KILL, "process"),
  POWER_LOSS,
  alsoOnApps(STOP, "process"),
  ROLLING_RESTART,
  FALL_BEHIND,
  alsoOnApps(LATENCY, "links"),
  DISK,
  CORRUPT,
  COMPACT,
  DEFRAGMENT,
  SAVE_SNAPSHOTS,
  QUOTA,
  CHANGE_USERS,
  MOVE_LEADER,
  REPLACE_MEMBER,
  SHRINK,
  GROW,
  UPGRADE,
  FAILPOINT,
].map(withProfileCheck);

/**
 * The kinds that release e8000bac lacks. A nemesis injects one only if its `kinds` names it, so that released seeds
 * keep their faults.
 */
const LATER_KINDS: readonly BuiltInFault[] = [
  REVOKE_LEASE,
  COMPACT_WATCH,
  RESET_CONNECTIONS,
  LOSE_RESPONSE,
  CUT_LINK,
  PACKET_LOSS,
  ADMIN,
  CLOCK,
  DELAY_LOCKS,
  KILL_AT_LOCK,
  PAUSE_AT_LOCK,
  RECONFIGURE,
  RESTORE,
  CHANGE_AND_RESTART,
].map(withProfileCheck);

/** Every built-in fault, including a nemesis that chooses among the others. */
export const FAULT_KINDS: readonly FaultKind[] = withNemesis([...KINDS, ...LATER_KINDS]);

/** Returns the kinds with a nemesis that knows them all. It injects a plugin's fault only if its `kinds` names it. */
export function withNemesis(kinds: readonly FaultKind[]): readonly FaultKind[] {
  const all = kinds.filter(({ name }) => name !== NEMESIS);
  return [...all, nemesisOf(all, KINDS)];
}
