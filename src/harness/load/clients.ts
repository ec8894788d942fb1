/** Chooses the client that sends each operation. */
import { OPERATION_CLASSES } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { Link } from "./link.ts";
import type { ClientPicker } from "./loops.ts";

export interface LoadClient {
  readonly member: string;
  /** Whether the client's member currently belongs to the cluster, and not just for the time of a fault. */
  isLasting(): boolean;
  /** Whether the client's member gets no operations even if it responds, as when it is about to be removed. */
  isDrained(): boolean;
  readonly link: Pick<Link, "connection">;
}

/** Whether the phase sends any operation only to the leader or only to followers. */
export function routesByRole({ via = "any" }: Pick<Phase, "via">): boolean {
  return (typeof via === "string" ? [via] : Object.values(via)).some((one) => one !== "any");
}

/**
 * Picks round-robin among the clients that the phase's `via` allows, or among all if `leader` is null. A member that
 * has not joined or has left is not an outage, so a lasting member's client takes its turn. The clients of other
 * threads are null.
 */
export function clientPicker(
  clients: readonly (LoadClient | null)[],
  { via = "any" }: Pick<Phase, "via">,
  leader: string | null,
): ClientPicker {
  const all = clients.flatMap((one, client) => (one === null ? [] : [client]));
  const leads = (client: number): boolean => clients[client]?.member === leader;
  const of = leader === null ? null : { any: all, leader: all.filter(leads), follower: all.filter((i) => !leads(i)) };
  const fitting = OPERATION_CLASSES.map((one) => of?.[typeof via === "string" ? via : (via[one] ?? "any")] ?? all);
  const isLasting = (client: number): boolean => clients[client]?.isLasting() === true;
  return (kind, index) => {
    const candidates = fitting[kind] as readonly number[];
    const client = candidates[index % candidates.length] as number;
    const chosen = clients[client] as LoadClient;
    if (chosen.isLasting() || (chosen.link.connection !== null && !chosen.isDrained())) return client;
    const instead = (candidates.some(isLasting) ? candidates : all).filter(isLasting);
    return instead[index % instead.length] ?? client;
  };
}
