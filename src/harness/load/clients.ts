/** Which client sends an operation. */
import { OPERATION_CLASSES } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { Link } from "./link.ts";
import type { ClientPicker } from "./loops.ts";

export interface Client {
  readonly member: string;
  /** Its member belongs to the cluster for a part of the run at most. */
  readonly isOfSpare: boolean;
  readonly link: Pick<Link, "connection">;
}

/** Whether the phase asks who leads, or the others. */
export function asksByRole({ ask = "any" }: Pick<Phase, "ask">): boolean {
  return (typeof ask === "string" ? [ask] : Object.values(ask)).some((one) => one !== "any");
}

/**
 * Takes those that fit the phase's `ask` in turn; all of them where `leader` is null. While a spare's client has no connection, a
 * founder's takes its turn: that a member is not there yet is no outage.
 */
export function clientPicker(
  clients: readonly Client[],
  { ask = "any" }: Pick<Phase, "ask">,
  leader: string | null,
): ClientPicker {
  const all = clients.map((_, client) => client);
  const leads = (client: number): boolean => clients[client]?.member === leader;
  const of = leader === null ? null : { any: all, leader: all.filter(leads), follower: all.filter((i) => !leads(i)) };
  const fitting = OPERATION_CLASSES.map((one) => of?.[typeof ask === "string" ? ask : (ask[one] ?? "any")] ?? all);
  const founders = fitting.map((those) => those.filter((client) => clients[client]?.isOfSpare === false));
  return (kind, place) => {
    const those = fitting[kind] as readonly number[];
    const client = those[place % those.length] as number;
    const { isOfSpare, link } = clients[client] as Client;
    if (!isOfSpare || link.connection !== null) return client;
    const instead = founders[kind] as readonly number[];
    return instead[place % instead.length] ?? client;
  };
}
