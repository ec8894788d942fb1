/**
 * The simulated network between members: its faults and its counters. `MessageNetwork` carries the traffic as a model,
 * and `TransportNetwork` with the production transport. Both meet a member at its `ClusterTransport`, so code that must
 * see snapshots or requests in every seed belongs at that interface, and not into one of the two.
 */
import type { Prng } from "../../base/prng.ts";
import type { Clock } from "../../env/clock.ts";
import type { Trace } from "../../env/trace.ts";
import type { ClusterTransport } from "../../env/transport.ts";
import type { Identity, Message } from "../../etcd/model.ts";
import { formatMessage } from "../../etcd/raft/format.ts";
import type { LostKind, NetworkPlan } from "../model.ts";
import type { NetworkPort, NetworkProcess } from "./streams.ts";
import { machineName, machineOf, nameOf, type World } from "./world.ts";

const QUIET: NetworkPlan = {
  delayMs: 0.5,
  lateProbability: 0,
  lateMs: 0,
  dropProbability: 0,
  duplicateProbability: 0,
  splitProbability: 0,
  breakProbability: 0,
};

/** A process that needs a transport. */
export interface NetworkUser {
  readonly process: NetworkProcess;
  readonly identity: Identity;
  readonly clock: Clock;
  readonly trace: Trace;
}

/** The faults on one direction between two machines. */
export interface Link {
  /** Number of faults that block the link. */
  blocks: number;
  /** Number of the faults in `blocks` that delay packets instead of dropping them. */
  holds: number;
}

export abstract class Network {
  protected readonly world: World;
  protected readonly rng: Prng;
  protected readonly ports: readonly NetworkPort[];
  protected plan: NetworkPlan;
  protected stormDropProbability = 0;
  readonly #links: readonly (readonly Link[])[];
  readonly #losses = new Set<{ readonly lost: LostKind; readonly probability: number }>();

  constructor(world: World, ports: readonly NetworkPort[]) {
    this.world = world;
    this.rng = world.rng("network");
    this.ports = ports;
    this.plan = world.scenario.network;
    this.#links = ports.map(() => ports.map(() => ({ blocks: 0, holds: 0 })));
  }

  /** The transport of a process that is starting. */
  abstract transportFor(user: NetworkUser): ClusterTransport<Message>;

  /** Whether the machine is sending or receiving a snapshot. */
  abstract isStreaming(machine: number): boolean;

  /** The machine's process has ended. After an exit its kernel closes the connections, but not after a power loss. */
  abstract closed(machine: number, how: "exit" | "power"): void;

  /** What the network's own checkers still need time for, before the run may end. Null if nothing. */
  abstract get unchecked(): string | null;

  /** Called when the first fault blocks a link. */
  protected abstract blocked(from: number, to: number): void;

  /** Called when the last fault on a link has ended. */
  protected abstract reopened(from: number, to: number): void;

  block(from: number, to: number, holds: boolean): void {
    const link = this.link(from, to);
    link.blocks++;
    if (holds) link.holds++;
    if (link.blocks === 1) this.blocked(from, to);
  }

  unblock(from: number, to: number, held: boolean): void {
    const link = this.link(from, to);
    link.blocks--;
    if (held) link.holds--;
    if (link.blocks === 0) this.reopened(from, to);
  }

  storm(dropProbability: number): void {
    this.stormDropProbability = dropProbability;
  }

  /** Drops messages of one kind with this probability, until the returned function is called. */
  lose(lost: LostKind, probability: number): () => void {
    const loss = { lost, probability };
    this.#losses.add(loss);
    return () => void this.#losses.delete(loss);
  }

  /** Makes the network reliable, for a respite or the time after healing. */
  calm(): void {
    this.plan = QUIET;
    this.stormDropProbability = 0;
  }

  /** Ends `calm`. */
  resume(): void {
    this.plan = this.world.scenario.network;
  }

  protected link(from: number, to: number): Link {
    return this.#links[from]?.[to] as Link;
  }

  protected sent(messages: readonly Message[]): void {
    this.world.count("messages", messages.length);
  }

  /** The messages that `lose` spares. */
  protected spared(messages: readonly Message[]): readonly Message[] {
    return this.#losses.size === 0 ? messages : messages.filter((message) => !this.#isPicked(message));
  }

  protected arrived(packet: readonly Message[]): void {
    if (this.world.isTracing) this.logPacket(packet, "");
    for (const message of packet) this.#observe(message);
  }

  #isPicked(message: Message): boolean {
    const kind = kindOf(message);
    for (const { lost, probability } of this.#losses) {
      if (lost !== kind || this.rng.float() >= probability) continue;
      this.world.count("messages picked out");
      if (this.world.isTracing) this.logPacket([message], "lost:");
      return true;
    }
    return false;
  }

  #observe(message: Message): void {
    this.world.mixDigest(message.kind.length + message.term);
    if (message.kind === "vote-response") this.world.count(message.granted ? "votes granted" : "votes refused");
    else if (message.kind === "pre-vote-response" && !message.granted) this.world.count("pre-votes refused");
    else if (message.kind === "append-response" && message.rejected !== null) this.world.count("appends rejected");
    else if (message.kind === "read-index-response" && message.index === null) this.world.count("reads dropped");
    else if (message.kind === "read-index") this.world.count("reads forwarded");
    else if (message.kind === "propose") this.world.count("proposals forwarded", message.data.length);
  }

  protected logPacket(packet: readonly Message[], what: string): void {
    for (const message of packet) {
      const from = machineName(machineOf(message.from));
      this.world.trace(from, () => `${what === "" ? "" : `${what} `}${formatMessage(message, nameOf)}`);
    }
  }
}

function kindOf(message: Message): LostKind {
  if (message.kind !== "append") return message.kind;
  return message.entries.length > 0 ? "entries" : "empty-append";
}
