/** A model of the peer transport. It delays, reorders, duplicates and drops packets of messages. */
import type { ClusterTransport, SnapshotSource } from "../../env/transport.ts";
import type { Message } from "../../etcd/model.ts";
import { type Link, Network, type NetworkUser } from "./network.ts";
import { type NetworkPort, type NetworkProcess, Streams } from "./streams.ts";
import { machineOf, memberId, type World } from "./world.ts";

/** Maximum number of packets that a blocked link buffers, as a TCP connection that survives a partition would. */
const HELD_MAX = 64;

export class MessageNetwork extends Network {
  readonly unchecked: null = null;
  readonly #streams: Streams;
  readonly #held = new Map<Link, (readonly Message[])[]>();

  constructor(world: World, ports: readonly NetworkPort[]) {
    super(world, ports);
    const streamRng = world.rng("streams");
    this.#streams = new Streams(world, ports, {
      isOpen: (from, to) => this.link(from, to).blocks === 0,
      delayUs: () => 50 + streamRng.exponential(this.plan.delayMs * 1000),
      breaks: () => streamRng.float() < this.plan.breakProbability + this.stormDropProbability,
    });
  }

  transportFor({ process, identity }: NetworkUser): ClusterTransport<Message> {
    const from = machineOf(identity.member);
    return {
      send: (to, messages) => {
        if (process.alive) this.#send(from, machineOf(to), messages);
      },
      receive: (handler) => {
        process.handler = handler;
      },
      setPeers: (peers, removed) => {
        process.peers = peers;
        process.removed = removed;
      },
      sendSnapshot: (to, source) => this.#sendSnapshot(from, machineOf(to), source),
      request: (to, request, timeoutMs) => this.#request(from, machineOf(to), request, timeoutMs),
      close: async () => {
        process.handler = null;
      },
    };
  }

  isStreaming(machine: number): boolean {
    return this.#streams.isStreaming(machine);
  }

  closed(machine: number): void {
    for (const peer of this.ports.keys()) if (peer !== machine) this.#breakConnection(peer, machine);
  }

  protected blocked(from: number, to: number): void {
    // Half of the time, the sender notices the partition as a broken connection.
    if (this.rng.float() < 0.5) this.#breakConnection(from, to);
  }

  protected reopened(from: number, to: number): void {
    const link = this.link(from, to);
    const waiting = this.#held.get(link) ?? [];
    this.#held.delete(link);
    for (const packet of waiting) this.#travel(from, to, packet);
  }

  #send(from: number, to: number, messages: readonly Message[]): void {
    if (!this.#isKnown(from, to)) {
      this.world.count("messages to an old address", messages.length);
      return;
    }
    this.sent(messages);
    const split = messages.length > 1 && this.rng.float() < this.plan.splitProbability;
    for (const packet of split ? messages.map((message) => [message]) : [messages]) this.#sendPacket(from, to, packet);
  }

  /** Resolves to true if the sender learns that the receiver accepted the snapshot. */
  async #sendSnapshot(from: number, to: number, source: SnapshotSource): Promise<boolean> {
    if (this.#isKnown(from, to))
      return this.#streams.sendSnapshot(from, to, source, this.world.scenario.snapshotPieces);
    await source.close();
    return false;
  }

  /** Resolves to null if no response arrives in time. */
  async #request(from: number, to: number, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    return this.#isKnown(from, to) ? this.#streams.request(from, to, request, timeoutMs) : null;
  }

  /** Whether the sender has a working address for the receiver. */
  #isKnown(from: number, to: number): boolean {
    const process = this.ports[from]?.process ?? null;
    if (process === null || process.peers === null) return true;
    const { addresses } = this.ports[to] as NetworkPort;
    const urls = process.peers.get(memberId(to));
    return urls === undefined ? process.heardOf.has(memberId(to)) : urls.some((url) => addresses.has(url));
  }

  #breakConnection(from: number, to: number): void {
    this.world.scheduler.after(this.rng.exponential(200_000), () =>
      this.#at(from, ({ handler }) => handler?.unreachable(memberId(to))),
    );
  }

  #sendPacket(from: number, to: number, sent: readonly Message[]): void {
    const { dropProbability, duplicateProbability } = this.plan;
    const packet = this.spared(sent);
    if (packet.length === 0) return;
    if (this.rng.float() < dropProbability + this.stormDropProbability) {
      this.world.count("messages dropped", packet.length);
      if (this.world.isTracing) this.logPacket(packet, "lost:");
      return;
    }
    this.#travel(from, to, packet);
    if (duplicateProbability > 0 && this.rng.float() < duplicateProbability) {
      this.world.count("messages duplicated", packet.length);
      this.#travel(from, to, packet);
    }
  }

  #travel(from: number, to: number, packet: readonly Message[]): void {
    const { delayMs, lateProbability, lateMs } = this.plan;
    const isLate = lateProbability > 0 && this.rng.float() < lateProbability;
    const delay = 0.05 + this.rng.exponential(isLate ? lateMs : delayMs);
    if (isLate) this.world.count("messages late", packet.length);
    this.world.scheduler.after(delay * 1000, () => this.#arrive(from, to, packet));
  }

  #arrive(from: number, to: number, packet: readonly Message[]): void {
    const link = this.link(from, to);
    if (link.blocks > 0) {
      const held = this.#held.get(link) ?? [];
      this.#held.set(link, held);
      if (link.holds === link.blocks && held.length < HELD_MAX) held.push(packet);
      else this.world.count("messages cut off", packet.length);
      return;
    }
    if (this.ports[to]?.process?.removed.has(memberId(from)) === true) {
      this.world.count("messages of removed members", packet.length);
      this.world.scheduler.after(this.plan.delayMs * 1000, () => this.#at(from, ({ handler }) => handler?.removed()));
      return;
    }
    this.ports[to]?.process?.heardOf.add(memberId(from));
    this.arrived(packet);
    this.#at(to, ({ handler }) => handler?.messages(memberId(from), packet));
  }

  /** Runs `action` in the machine's current process, if it has one. */
  #at(machine: number, action: (process: NetworkProcess) => void): void {
    const port = this.ports[machine];
    const process = port?.process ?? null;
    if (process !== null) port?.run(process, () => action(process));
  }
}
