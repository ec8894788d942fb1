/** Decides which faults and settings of a plan are possible on the roles of a target file. */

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
import type { Action, Role } from "../model/roles.ts";
import { suggestion } from "./advice.ts";
import type { FaultSpec } from "./faults.ts";

/** Faults that set etcd's flags or know its files, which a target file does not describe. */
const ETCD_ONLY = ["corrupt", "fall-behind", "quota", "replace-member", "shrink", "grow", "upgrade", "failpoint"];
const NEED_API = ["compact", "defragment", "save-snapshots", "change-users", "admin"];
const NEED_LEADER = ["move-leader", "bridge"];
const NEED_PEERS = ["bridge", "ring", "cut-link"];
/** The faults of a cluster that its users run themselves, and the commands that each needs. */
const COMMANDED: ReadonlyMap<string, readonly Action[]> = new Map([
  ["kill", ["kill"]],
  ["stop", ["stop"]],
  ["rolling-restart", ["stop"]],
  ["pause", ["pause"]],
  ["partition", ["isolate"]],
  ["compact", []],
  ["defragment", []],
  ["save-snapshots", []],
  ["move-leader", []],
  ["nemesis", []],
]);

/** Whether a fault's setting selects a member as the leader or as a follower. */
export function isRaftRole(setting: unknown): boolean {
  return MEMBER_ROLES.some((word) => word === setting);
}

/** Returns why the fault is impossible on this role, or null if it is possible. `spec` is its kind. */
export function whyNotOnRole(fault: Fault, role: Role, spec?: FaultSpec): string | null {
  return whyNoCommands(fault, role) ?? whyNotByDesign(spec?.isFromPlugin ? { ...fault, kind: "" } : fault, role);
}

function whyNoCommands(fault: Fault, { actions, count }: Role): string | null {
  if (actions === undefined) return null;
  const { kind, isolate, as = "silence", way, everyMs } = fault;
  const needed = COMMANDED.get(kind);
  if (needed === undefined)
    return `${kind} needs a cluster that faultline launches; this one can have ${[...COMMANDED.keys()].join(", ")}`;
  const missing = needed.find((action) => !actions.includes(action));
  if (missing !== undefined) return `the target file has no \`${missing}\` command`;
  if (kind !== "partition") return null;
  if (as !== "silence" || way !== undefined || everyMs !== undefined)
    return "the `isolate` command decides how a member is cut off; remove `as`, `direction` and `every`";
  const isGroup = Array.isArray(isolate) ? isolate.length > 1 : isolate === "minority" && (count ?? 0) > 4;
  return isGroup ? "the `isolate` command cuts off one member alone, and cannot keep a group connected" : null;
}

function whyNotByDesign(fault: Fault, { name, hasApi, hasLeader, hasPeers, links, actions }: Role): string | null {
  const { kind, between } = fault;
  if (ETCD_ONLY.includes(kind)) return `${kind} needs etcd's own flags and files, so it does not work on a target file`;
  if (!hasApi && NEED_API.includes(kind)) return `${name} does not serve etcd's API`;
  if (!hasLeader && NEED_LEADER.includes(kind)) return `${name} has no leader`;
  if (!hasLeader && Object.values(fault).some(isRaftRole))
    return `${name} has no leader and no followers; select a member by its name, such as n1`;
  const isOneLink = ["latency", "packet-loss"].includes(kind) && typeof between === "string" && between.includes("/");
  if (!hasPeers && (NEED_PEERS.includes(kind) || isOneLink))
    return `the members of ${name} do not connect to each other`;
  if (kind === "latency" && !hasApi)
    return `a delay is verified through etcd's API, which ${name} does not serve; use \`between: members\` on the role that connects to it`;
  if (!hasPeers && links.length === 0 && actions === undefined && (kind === "partition" || between === "members"))
    return `${name} connects to no other process; cut-clients and \`between: clients\` affect the connections to it`;
  return null;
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
  const byRaftRole = plan.phases.find(({ ask }) =>
    (typeof ask === "object" ? Object.values(ask) : [ask]).some(isRaftRole),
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
  { target, apps }: Pick<Plan, "target" | "apps">,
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
  return whyNotOnRole(
    fault,
    role,
    kinds.find((kind) => kind.name === fault.kind),
  );
}
