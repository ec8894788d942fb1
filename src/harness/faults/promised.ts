/** Restates what a fault explains for a store that is not a single Raft group, by the promise in its target file. */
import { clientsTalkToVoters, type LaunchedCluster } from "../cluster/cluster.ts";
import { CLIENTS, type Consequence, explainsNothing, OUTAGE } from "../model/consequence.ts";
import { isRaftGroup, lossOf, toleratedLosses } from "../model/roles.ts";

/**
 * `stated` is what the fault explains in etcd. `cluster` has the processes of the fault's role, of which the fault
 * acts on `affected`. Undefined means that it explains every error.
 */
export function consequenceOn(
  cluster: LaunchedCluster,
  stated: Consequence,
  affected: readonly string[],
): Consequence | undefined {
  if (explainsNothing(stated)) return stated;
  const { role } = cluster.builds.initial;
  const names = cluster.members.map(({ name }) => name);
  if (role?.mayLose === undefined) {
    if (clientsTalkToVoters(cluster)) return stated;
    // Behind a proxy or on a shared database, faultline cannot tell which clients depend on which process.
    return names.every((name) => stated.members?.includes(name)) ? OUTAGE : undefined;
  }

  const isServing = (cluster.namePrefix ?? "") === "";
  const mayLose = toleratedLosses(role.mayLose, names.length, isServing);
  const isLikeEtcd = isServing && isRaftGroup(role) && mayLose === lossOf("minority", names.length);
  if (isLikeEtcd && role.links.length === 0) return stated;

  const promise = { role: role.name, isServing, mayLose };
  if (stated.demands === "nothing") return stated;
  // The store's own processes and links are untouched, so its design does not matter.
  if (isServing && onlyDelaysClients(stated)) return stated;
  // A promise is about processes that are gone. It says nothing of slow ones, or of links that work in part.
  if (stated.demands !== undefined || stated.links !== undefined) return undefined;
  if (stated.members !== undefined) {
    // A partition states its smaller side, but the side that it isolates also loses the roles that it dials.
    const lost = names.filter((name) => stated.members?.includes(name) || affected.includes(name));
    return { ...stated, members: lost, promise };
  }
  // To the roles that dial it, a process without clients is gone.
  if (stated.clients !== undefined && !isServing) return { members: stated.clients, promise };
  return isServing ? stated : undefined;
}

function onlyDelaysClients({ demands, links }: Consequence): boolean {
  if (demands !== undefined || links?.effect !== "delay") return false;
  return Object.entries(links.receivers).every(
    ([sender, receivers]) => sender === CLIENTS || receivers.every((receiver) => receiver === CLIENTS),
  );
}
