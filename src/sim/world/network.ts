/** The simulated network. It delays, reorders, duplicates and drops packets, and blocks links in either direction. */
import type { Prng } from "../../base/prng.ts";
import type { SnapshotSource } from "../../env/transport.ts";
import type { Message } from "../../etcd/model.ts";
import { formatMessage } from "../../etcd/raft/format.ts";
import type { LostKind, NetworkPlan } from "../model.ts";
import { type NetworkPort, type NetworkProcess, Streams } from "./streams.ts";
import { machineName, machineOf, memberId, nameOf, type World } from "./world.ts";

/** Maximum number of packets that a blocked link buffers, as a TCP connection that survives a partition would. */
const HELD_MAX = 64;
const QUIET: NetworkPlan = {
  delayMs: 0.5,
  lateProbability: 0,
  lateMs: 0,
  dropProbability: 0,
  duplicateProbability: 0,
  splitProbability: 0,
  breakProbability: 0,
};

/** `sent` is called for every message, including those that are then lost. */
export interface NetworkListener {
  sent(message: Message): void;
  arrived(message: Message): void;
}

interface Link {
  /** Number of faults that block the link. */
  blocks: number;
  /** Number of the faults in `blocks` that delay packets instead of dropping them. */
  holds: number;
  held: (readonly Message[])[];
}

export class Network {
  readonly #world: World;
  readonly #rng: Prng;
  readonly #ports: readonly NetworkPort[];
  readonly #links: readonly (readonly Link[])[];
  readonly #streams: Streams;
  #plan: NetworkPlan;
  #stormDropProbability = 0;
  readonly #listeners = new Set<NetworkListener>();
  readonly #losses = new Set<{ readonly lost: LostKind; readonly probability: number }>();

  constructor(world: World, ports: readonly NetworkPort[]) {
    this.#world = world;
    this.#rng = world.rng("network");
    this.#ports = ports;
    this.#plan = world.scenario.network;
    this.#links = ports.map(() => ports.map(() => ({ blocks: 0, holds: 0, held: [] })));
    const streamRng = world.rng("streams");
    this.#streams = new Streams(world, ports, {
      isOpen: (from, to) => this.#link(from, to).blocks === 0,
      delayUs: () => 50 + streamRng.exponential(this.#plan.delayMs * 1000),
      breaks: () => streamRng.float() < this.#plan.breakProbability + this.#stormDropProbability,
    });
  }

  send(from: number, to: number, messages: readonly Message[]): void {
    if (!this.#isKnown(from, to)) {
      this.#world.count("messages to an old address", messages.length);
      return;
    }
    for (const { sent } of this.#listeners) messages.forEach(sent);
    const split = messages.length > 1 && this.#rng.float() < this.#plan.splitProbability;
    for (const packet of split ? messages.map((message) => [message]) : [messages]) this.#sendPacket(from, to, packet);
  }

  /** Resolves to true if the sender learns that the receiver accepted the snapshot. */
  async sendSnapshot(from: number, to: number, source: SnapshotSource): Promise<boolean> {
    if (this.#isKnown(from, to))
      return this.#streams.sendSnapshot(from, to, source, this.#world.scenario.snapshotPieces);
    await source.close();
    return false;
  }

  /** Whether the machine is sending or receiving a snapshot. */
  isStreaming(machine: number): boolean {
    return this.#streams.isStreaming(machine);
  }

  /** Resolves to null if no response arrives in time. */
  async request(from: number, to: number, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    return this.#isKnown(from, to) ? this.#streams.request(from, to, request, timeoutMs) : null;
  }

  /** Whether the sender has a working address for the receiver. */
  #isKnown(from: number, to: number): boolean {
    const process = this.#ports[from]?.process ?? null;
    if (process === null || process.peers === null) return true;
    const { addresses } = this.#ports[to] as NetworkPort;
    const urls = process.peers.get(memberId(to));
    return urls === undefined ? process.heardOf.has(memberId(to)) : urls.some((url) => addresses.has(url));
  }

  block(from: number, to: number, holds: boolean): void {
    const link = this.#link(from, to);
    link.blocks++;
    if (holds) link.holds++;
    // Half of the time, the sender notices the partition as a broken connection.
    if (link.blocks === 1 && this.#rng.float() < 0.5) this.#breakConnection(from, to);
  }

  unblock(from: number, to: number, held: boolean): void {
    const link = this.#link(from, to);
    link.blocks--;
    if (held) link.holds--;
    if (link.blocks > 0) return;
    const waiting = link.held;
    link.held = [];
    for (const packet of waiting) this.#travel(from, to, packet);
  }

  storm(dropProbability: number): void {
    this.#stormDropProbability = dropProbability;
  }

  /** Adds a listener until the returned function is called. */
  listen(listener: NetworkListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Drops messages of one kind with this probability, until the returned function is called. */
  lose(lost: LostKind, probability: number): () => void {
    const loss = { lost, probability };
    this.#losses.add(loss);
    return () => void this.#losses.delete(loss);
  }

  /** Makes the network reliable, for the time after healing. */
  calm(): void {
    this.#plan = QUIET;
    this.#stormDropProbability = 0;
  }

  /** A process has exited: its peers' connections to it break. */
  closed(machine: number): void {
    for (const peer of this.#ports.keys()) if (peer !== machine) this.#breakConnection(peer, machine);
  }

  #breakConnection(from: number, to: number): void {
    this.#world.scheduler.after(this.#rng.exponential(200_000), () =>
      this.#at(from, ({ handler }) => handler?.unreachable(memberId(to))),
    );
  }

  #sendPacket(from: number, to: number, sent: readonly Message[]): void {
    const { dropProbability, duplicateProbability } = this.#plan;
    this.#world.count("messages", sent.length);
    const packet = this.#losses.size === 0 ? sent : sent.filter((message) => !this.#isPicked(message));
    if (packet.length === 0) return;
    if (this.#rng.float() < dropProbability + this.#stormDropProbability) {
      this.#world.count("messages dropped", packet.length);
      if (this.#world.isTracing) this.#logPacket(packet, "lost:");
      return;
    }
    this.#travel(from, to, packet);
    if (duplicateProbability > 0 && this.#rng.float() < duplicateProbability) {
      this.#world.count("messages duplicated", packet.length);
      this.#travel(from, to, packet);
    }
  }

  #isPicked(message: Message): boolean {
    const kind = kindOf(message);
    for (const { lost, probability } of this.#losses) {
      if (lost !== kind || this.#rng.float() >= probability) continue;
      this.#world.count("messages picked out");
      if (this.#world.isTracing) this.#logPacket([message], "lost:");
      return true;
    }
    return false;
  }

  #travel(from: number, to: number, packet: readonly Message[]): void {
    const { delayMs, lateProbability, lateMs } = this.#plan;
    const isLate = lateProbability > 0 && this.#rng.float() < lateProbability;
    const delay = 0.05 + this.#rng.exponential(isLate ? lateMs : delayMs);
    if (isLate) this.#world.count("messages late", packet.length);
    this.#world.scheduler.after(delay * 1000, () => this.#arrive(from, to, packet));
  }

  #arrive(from: number, to: number, packet: readonly Message[]): void {
    const link = this.#link(from, to);
    if (link.blocks > 0) {
      if (link.holds === link.blocks && link.held.length < HELD_MAX) link.held.push(packet);
      else this.#world.count("messages cut off", packet.length);
      return;
    }
    if (this.#ports[to]?.process?.removed.has(memberId(from)) === true) {
      this.#world.count("messages of removed members", packet.length);
      this.#world.scheduler.after(this.#plan.delayMs * 1000, () => this.#at(from, ({ handler }) => handler?.removed()));
      return;
    }
    this.#ports[to]?.process?.heardOf.add(memberId(from));
    if (this.#world.isTracing) this.#logPacket(packet, "");
    for (const message of packet) this.#observe(message);
    for (const { arrived } of this.#listeners) packet.forEach(arrived);
    this.#at(to, ({ handler }) => handler?.messages(memberId(from), packet));
  }

  /** Runs `action` in the machine's current process, if it has one. */
  #at(machine: number, action: (process: NetworkProcess) => void): void {
    const port = this.#ports[machine];
    const process = port?.process ?? null;
    if (process !== null) port?.run(process, () => action(process));
  }

  #observe(message: Message): void {
    this.#world.mixDigest(message.kind.length + message.term);
    if (message.kind === "vote-response") this.#world.count(message.granted ? "votes granted" : "votes refused");
    else if (message.kind === "pre-vote-response" && !message.granted) this.#world.count("pre-votes refused");
    else if (message.kind === "append-response" && message.rejected !== null) this.#world.count("appends rejected");
    else if (message.kind === "read-index-response" && message.index === null) this.#world.count("reads dropped");
    else if (message.kind === "read-index") this.#world.count("reads forwarded");
    else if (message.kind === "propose") this.#world.count("proposals forwarded", message.data.length);
  }

  #logPacket(packet: readonly Message[], what: string): void {
    for (const message of packet) {
      const from = machineName(machineOf(message.from));
      this.#world.log(from, () => `${what === "" ? "" : `${what} `}${formatMessage(message, nameOf)}`);
    }
  }

  #link(from: number, to: number): Link {
    return this.#links[from]?.[to] as Link;
  }
}

function kindOf(message: Message): LostKind {
  if (message.kind !== "append") return message.kind;
  return message.entries.length > 0 ? "entries" : "empty-append";
}
