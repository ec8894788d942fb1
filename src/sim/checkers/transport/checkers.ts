/**
 * The checkers of the production peer transport. Raft survives most of a transport's mistakes, at the price of stalls
 * and leaks that no client of a short run would notice, so these check it at its own interface.
 */
import type { MemberId } from "../../../base/ids.ts";
import type { TransportPlan } from "../../transport/plan.ts";
import type { Tcp } from "../../transport/tcp.ts";
import { memberId } from "../../world/world.ts";
import { LinkChecker } from "./links.ts";
import { MessageChecker } from "./messages.ts";
import { Parties, type Party, POLL_US } from "./parties.ts";
import { RequestChecker } from "./requests.ts";
import { SnapshotChecker } from "./snapshots.ts";

export class TransportCheckers {
  readonly links: LinkChecker;
  readonly messages: MessageChecker;
  readonly requests: RequestChecker;
  readonly snapshots: SnapshotChecker;
  readonly #parties: Parties;

  constructor(tcp: Tcp, plan: TransportPlan, machines: number) {
    const parties = new Parties(tcp, plan, machines);
    this.#parties = parties;
    this.links = new LinkChecker(parties);
    this.messages = new MessageChecker(parties, plan.limits);
    this.requests = new RequestChecker(parties);
    this.snapshots = new SnapshotChecker(parties);
    this.#poll();
  }

  started(party: Party): void {
    this.#parties.all[party.number] = party;
  }

  /** Call before the party takes the new values. A change for a peer may break the connections in both directions. */
  peersChange(party: Party, peers: ReadonlyMap<MemberId, readonly string[]>, removed: ReadonlySet<MemberId>): void {
    const { all, tcp, world } = this.#parties;
    for (const machine of all.keys()) {
      const id = memberId(machine);
      const [before, after] = [party.peers.get(id)?.join(), peers.get(id)?.join()];
      if (before === after && party.removed.has(id) === removed.has(id)) continue;
      if (before !== undefined && after !== undefined) world.count("transport: changes of a peer's URL");
      tcp.paths.disturb(party.number, machine);
      this.messages.release(party.number, machine);
    }
  }

  /** The party's transport has been closed gracefully. */
  stopped(party: Party): void {
    if (this.#parties.all[party.number] !== party) return;
    this.links.stopped(party);
    this.snapshots.stopped(party);
  }

  exited(machine: number): void {
    const { all, exitedAtUs, nowUs } = this.#parties;
    all[machine] = null;
    exitedAtUs[machine] = nowUs;
    for (const to of all.keys()) this.messages.release(machine, to);
    this.requests.exited(machine);
    this.snapshots.exited(machine);
  }

  #poll(): void {
    const { all, world } = this.#parties;
    for (const party of all) {
      if (party === null) continue;
      this.links.pollTimers(party);
      for (const to of all.keys()) {
        if (to === party.number) continue;
        this.links.poll(party, to, this.snapshots.transfersBetween(party.number, to));
        this.messages.poll(party, to);
      }
    }
    this.requests.poll();
    this.snapshots.poll();
    world.scheduler.after(POLL_US, () => this.#poll());
  }
}
