/** Decides which faults and settings of a plan are possible on the roles of a target file. */

import { assert } from "../../base/assert.ts";
import {
  type Fault,
  isFileTarget,
  LEADER_CHANGE,
  MEMBER_ROLES,
  NEEDS_SNAPSHOT,
  type Plan,
  type PlannedFault,
  roleOf,
  SNAPSHOT,
} from "../model/plan.ts";
import type { Role } from "../model/roles.ts";
import { endsOf, isChosenEnd, type Topology } from "../model/topology.ts";
import { suggestion } from "./advice.ts";
import type { FaultSpec } from "./faults.ts";

/** Whether a fault's setting selects a member as the leader or as a follower. */
export function isRaftRole(setting: unknown): boolean {
  return MEMBER_ROLES.some((word) => word === setting);
}

/** Returns why the fault is impossible on this role, or null if it is possible. `kinds` must include its own. */
export function whyNotOnRole(fault: Fault, role: Role, kinds: readonly FaultSpec[]): string | null {
  const kind = kinds.find(({ name }) => name === fault.kind);
  assert(kind !== undefined, "a validated plan names only registered faults", { fault });
  return (
    whyNoCommands(kind, role, kinds) ??
    whyNeedsUnmet(kind, role) ??
    whyNoRaftRoles(fault, role) ??
    kind.refuseRole?.(fault, role) ??
    (fault["between"] === "members" ? whyNoLinks(role) : null)
  );
}

function whyNoCommands(
  { name, targetCommands }: FaultSpec,
  { actions }: Role,
  kinds: readonly FaultSpec[],
): string | null {
  if (actions === undefined) return null;
  if (targetCommands === undefined) {
    const possible = kinds.filter((kind) => kind.targetCommands !== undefined).map((kind) => kind.name);
    return `${name} needs a cluster that faultline launches; this one can have ${possible.join(", ")}`;
  }
  const missing = targetCommands.find((action) => !actions.includes(action));
  return missing === undefined ? null : `the target file has no \`${missing}\` command`;
}

function whyNeedsUnmet({ name, clusterNeeds = [] }: FaultSpec, role: Role): string | null {
  if (clusterNeeds.includes("etcd-server"))
    return `${name} needs etcd's own flags and files, so it does not work on a target file`;
  if (clusterNeeds.includes("api") && !role.hasApi) return `${role.name} does not serve etcd's API`;
  if (clusterNeeds.includes("leader") && !role.hasLeader) return `${role.name} has no leader`;
  return clusterNeeds.includes("peers") ? whyNoPeers(role) : null;
}

function whyNoRaftRoles(fault: Fault, { name, hasLeader }: Role): string | null {
  if (hasLeader || !Object.values(fault).some(isRaftRole)) return null;
  return `${name} has no leader and no followers; select a member by its name, such as n1`;
}

function whyNoRaftEnds({ between }: Fault, { name, hasLeader }: Role, topology: Topology | undefined): string | null {
  if (hasLeader || typeof between !== "string" || !between.includes("/")) return null;
  if (!endsOf(between).some((end) => isRaftRole(end) && isChosenEnd(end, topology))) return null;
  return `${name} has no leader and no followers; name the link by its members, such as n1/n2`;
}

/** The reason to refuse a fault on the links among the role's members; null if it has such links. */
export function whyNoPeers({ name, hasPeers }: Role): string | null {
  return hasPeers ? null : `the members of ${name} do not connect to each other`;
}

/** The reason to refuse a fault on the connections that the role's members open; null if they open any. */
export function whyNoLinks({ name, hasPeers, links }: Role): string | null {
  if (hasPeers || links.length > 0) return null;
  return `${name} connects to no other process; cut-clients and \`between: clients\` affect the connections to it`;
}

/** Returns why the plan cannot run on its target's roles, in one line, or null if it can. */
export function whyNotOnRoles(
  plan: Pick<Plan, "target" | "faults" | "phases" | "peerTls" | "topology" | "apps">,
  kinds: readonly FaultSpec[],
): string | null {
  const serving = roleOf(plan.target);
  if (serving !== undefined && plan.peerTls === true)
    return "peerTls needs etcd's own flags, so it does not work on a target file";
  if (serving?.hasLeader === false && plan.topology?.leader !== undefined)
    return `topology.leader: ${serving.name} has no leader`;
  const byRaftRole = plan.phases.find(({ via }) =>
    (typeof via === "object" ? Object.values(via) : [via]).some(isRaftRole),
  );
  if (serving?.hasLeader === false && byRaftRole !== undefined)
    return `phase ${byRaftRole.name}: ${serving.name} has no leader and no followers; remove \`via\``;
  for (const planned of plan.faults) {
    const reason = whyNotPlanned(planned, plan, kinds);
    if (reason !== null) return `fault ${planned.name}: ${reason}`;
  }
  return null;
}

function whyNotPlanned(
  { fault, role: name, after, until }: PlannedFault,
  { target, apps, topology }: Pick<Plan, "target" | "apps" | "topology">,
  kinds: readonly FaultSpec[],
): string | null {
  if (fault["app"] !== undefined && apps !== undefined)
    return name === undefined ? null : "`role` and `app` exclude each other";
  if (!isFileTarget(target)) return name === undefined ? null : "`role` needs a target file, which defines the roles";
  const [role, names] = [roleOf(target, name), target.roles.map((each) => each.name)];
  if (role === undefined)
    return `${target.name} has no role ${name} (${names.join(", ")})${suggestion(name ?? "", names)}`;
  if ((after === LEADER_CHANGE || after === SNAPSHOT) && roleOf(target)?.hasLeader !== true)
    return `${names.at(-1)} has no leader, so \`after: ${after}\` never happens`;
  if (until === NEEDS_SNAPSHOT)
    return `\`until: ${until}\` needs etcd's own flags, so it does not work on a target file`;
  if (until !== undefined && roleOf(target)?.hasLeader !== true)
    return `${names.at(-1)} has no leader, so \`until: ${until}\` never happens`;
  return whyNotOnRole(fault, role, kinds) ?? whyNoRaftEnds(fault, role, topology);
}
