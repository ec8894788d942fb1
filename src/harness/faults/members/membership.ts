import type { EtcdClient } from "../../../client/client.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { Member } from "../../../proto/gen/etcdserverpb.ts";
import { isMember, mayHaveQuorum, type SpareMember } from "../../cluster/cluster.ts";
import type { FaultContext } from "../fault.ts";
import type { Release } from "../holds.ts";
import { keepDown } from "./down.ts";
import { Operator } from "./operator.ts";
import { comeBack } from "./rolling.ts";
import { takeTurn } from "./turns.ts";

/** Go etcd refuses changes until its members have been connected for 5 s; a learner gets the whole store first. */
const CHANGE_LIMIT_MS = 60_000;
const IN_VAIN = ` within ${CHANGE_LIMIT_MS / 1000} s`;

/** The place of a member that is to join. */
interface Seat {
  /** Where peers find it. */
  readonly peerUrls: readonly string[];
  /** Of the member that was here, until its removal has been confirmed. */
  oldId: bigint | null;
  /** Of the one that has been added, and has an empty disk. */
  newId: bigint | null;
  /** No other fault may start it before: what it stores belongs to a member that was removed. */
  readonly start: Release;
}

/**
 * Changes who belongs to the cluster. When the fault is undone, those that were taken out come back and those that were let in go. The
 * list of members that one of them gives may be old, so ids tell whether it has heard of a change.
 */
export class Membership {
  readonly #context: FaultContext;
  readonly #operator: Operator;
  readonly #out = new Map<string, Seat>();
  readonly #guests = new Map<string, Seat>();
  #endTurn: (() => void) | null = null;

  constructor(context: FaultContext) {
    this.#context = context;
    this.#operator = new Operator(context);
    context.undo(() => this.#restore().finally(() => this.#leaveTurn()));
  }

  /** Stops it first, as if its machine were gone: the others must have a quorum. Waits for its turn where another fault changes members. */
  async takeOut(member: string): Promise<void> {
    const { cluster } = this.#context;
    await this.#turn();
    if (!isMember(cluster, member)) throw new Error(`${member} has left the cluster`);
    const { id, peerUrls } = await this.#until(member, "found", async (client) => {
      const found = (await membersOf(client)).find(({ name }) => name === member);
      if (found === undefined) throw new Error("the cluster does not know it");
      return found;
    });
    const seat: Seat = { peerUrls, oldId: id, newId: null, start: await keepDown(cluster, [member]) };
    this.#out.set(member, seat);
    await cluster.terminate(member);
    await this.#until(member, "removed", (client) => remove(client, id));
    seat.oldId = null;
  }

  /**
   * All that are out, one after the other, as etcd's own guide has it: each must serve before the next is added, or there might be no quorum.
   * `asLearners`: they get the store before they may vote.
   */
  async bringBack(asLearners: boolean): Promise<void> {
    for (const [member, seat] of this.#out) {
      await this.#join(member, seat, asLearners);
      this.#out.delete(member);
      await comeBack(member, this.#context);
    }
    this.#leaveTurn();
  }

  /** Adds a spare, and resolves when it votes and serves. Waits for its turn as `takeOut` does. */
  async letIn({ name, peerUrl }: SpareMember, asLearner: boolean): Promise<void> {
    await this.#turn();
    const start = await keepDown(this.#context.cluster, [name]);
    const seat: Seat = { peerUrls: [peerUrl], oldId: null, newId: null, start };
    this.#guests.set(name, seat);
    await this.#join(name, seat, asLearner);
    await comeBack(name, this.#context);
  }

  /** Removes all that were let in, the last first. They run meanwhile: of two members, one alone could not remove the other. */
  async sendAway(): Promise<void> {
    const { cluster } = this.#context;
    for (const [member, seat] of [...this.#guests].reverse()) {
      cluster.expectRemoval(member);
      await this.#until(member, "removed", async (client) => {
        // Its addition may have been done and never answered.
        const id = seat.newId ?? (await membersOf(client)).find((each) => isAt(seat, each))?.id;
        if (id !== undefined) await remove(client, id);
      });
      const release = await keepDown(cluster, [member]);
      await cluster.removeSpare(member);
      await Promise.all([release(), seat.start()]);
      this.#guests.delete(member);
    }
    this.#leaveTurn();
  }

  async #restore(): Promise<void> {
    if (this.#guests.size > 0) await this.sendAway();
    else await this.bringBack(false);
  }

  #leaveTurn(): void {
    this.#endTurn?.();
    this.#endTurn = null;
  }

  async #turn(): Promise<void> {
    this.#endTurn ??= await takeTurn(this.#context.cluster);
  }

  /** Goes on where an earlier try has failed. */
  async #join(member: string, seat: Seat, asLearner: boolean): Promise<void> {
    if (seat.newId === null) await this.#add(member, seat, asLearner);
    await seat.start();
    if (seat.newId === null) return;
    await this.#until(member, "promoted", async (client) => {
      const found = (await membersOf(client)).find(({ id }) => id === seat.newId);
      if (found === undefined) throw new Error("who was asked has not heard of it");
      if (found.isLearner) await client.cluster.memberPromote(found.id);
    });
  }

  async #add(member: string, seat: Seat, isLearner: boolean): Promise<void> {
    const { peerUrls } = seat;
    const members = await this.#until(member, "added", async (client) => {
      const members = await membersOf(client);
      const found = members.find((each) => isAt(seat, each));
      if (found === undefined) return (await client.cluster.memberAdd({ peerUrls, isLearner })).members;
      // It could not be removed, so what it stores is still its own: without that it would break its word.
      if (found.id === seat.oldId) return null;
      // A member has no name until it has started.
      if (found.name !== "") throw new Error("who was asked has not heard that the one before it was removed");
      return members;
    });
    if (members === null) return;
    const joins = members.flatMap((each) => each.peerUrls);
    await this.#context.cluster.prepareToJoin(member, joins);
    seat.newId = members.find((each) => isAt(seat, each))?.id ?? null;
  }

  /** Asks one of the others that are in, another each time, until `step` has been done. `done` is for people: "removed". */
  async #until<T>(member: string, done: string, step: (client: EtcdClient) => Promise<T>): Promise<T> {
    const { cluster, interrupted } = this.#context;
    let turn = 0;
    let reason = "";
    const attempt = async (): Promise<{ readonly result: T } | null> => {
      const able = cluster.members.filter(({ name, pid }) => pid !== null && name !== member && !this.#out.has(name));
      try {
        const { name } = able[turn++ % able.length] ?? {};
        if (name === undefined) throw new Error("nobody runs");
        return { result: await step(this.#operator.at(name)) };
      } catch (error) {
        reason = error instanceof Error ? error.message : String(error);
        if (mayHaveQuorum(cluster.members) && !interrupted.aborted) return null;
        throw new Error(`${member} could not be ${done}: ${reason}`);
      }
    };
    const succeeded = await pollUntil(attempt, { clock: nodeClock, intervalMs: 250, timeoutMs: CHANGE_LIMIT_MS });
    if (succeeded === null) throw new Error(`${member} could not be ${done}${IN_VAIN}: ${reason}`);
    return succeeded.result;
  }
}

/** Whether a fault is unproven because a change was asked for in vain for all its time. */
export function saysNotChanged(reason: string): boolean {
  return new RegExp(` could not be \\w+${IN_VAIN}: `).test(reason);
}

async function membersOf({ cluster }: EtcdClient): Promise<readonly Member[]> {
  return (await cluster.memberList()).members;
}

/** An earlier try may have been done and never answered. */
async function remove({ cluster }: EtcdClient, id: bigint): Promise<void> {
  await cluster.memberRemove(id).catch((error: Error) => {
    if (!error.message.includes("member not found")) throw error;
  });
}

function isAt({ peerUrls }: Seat, member: Member): boolean {
  return member.peerUrls.join() === peerUrls.join();
}
