/**
 * The network of the seeds that run the production peer transport (`etcd/peer`, over `grpc`); start reading here.
 *
 *   member -> Endpoint        the production transport, watched by checkers/transport/     endpoint.ts
 *          -> Socket, Tcp     byte streams, dials, DNS and crashes                          socket.ts, tcp.ts
 *          -> Paths           delays, and what the network's faults do to a segment         paths.ts
 */
import type { ClusterId } from "../../base/ids.ts";
import type { ClusterTransport } from "../../env/transport.ts";
import type { Message } from "../../etcd/model.ts";
import { TransportCheckers } from "../checkers/transport/checkers.ts";
import { Network, type NetworkUser } from "../world/network.ts";
import type { NetworkPort } from "../world/streams.ts";
import { machineOf, type World } from "../world/world.ts";
import { Endpoint, type EndpointParts } from "./endpoint.ts";
import { Paths } from "./paths.ts";
import type { TransportPlan } from "./plan.ts";
import { SnapshotFaults } from "./snapshot-faults.ts";
import { runStranger } from "./stranger.ts";
import { Tcp } from "./tcp.ts";

export class TransportNetwork extends Network {
  readonly #parts: EndpointParts;
  readonly #paths: Paths;
  /** The machines that have had a transport. */
  readonly #started = new Set<number>();
  #cluster: ClusterId | null = null;

  constructor(world: World, ports: readonly NetworkPort[], plan: TransportPlan) {
    super(world, ports);
    const conditions = {
      plan: () => this.plan,
      stormDropProbability: () => this.stormDropProbability,
      link: (from: number, to: number) => this.link(from, to),
    };
    this.#paths = new Paths(world, plan, conditions, ports.length);
    const tcp = new Tcp(world, this.#paths, plan.addressing, ports.length);
    this.#parts = {
      world,
      plan,
      tcp,
      checkers: new TransportCheckers(tcp, plan, ports.length),
      snapshotFaults: new SnapshotFaults(world, () => 2 * this.plan.breakProbability),
      rng: world.rng("endpoints"),
      leaving: (messages) => {
        this.sent(messages);
        return this.spared(messages);
      },
      arrived: (messages) => this.arrived(messages),
    };
    world.count("transport: seeds");
    const { stranger } = plan;
    if (stranger === null) return;
    world.scheduler.after(stranger.atMs * 1000, () => {
      if (this.#cluster !== null && !this.#paths.isCalm) runStranger(tcp, ports.length, this.#cluster, stranger);
    });
  }

  transportFor(user: NetworkUser): ClusterTransport<Message> {
    const number = machineOf(user.identity.member);
    const endpoint = new Endpoint(this.#parts, this.ports[number] as NetworkPort, user, this.#started.has(number));
    this.#started.add(number);
    this.#cluster = user.identity.cluster;
    this.#parts.checkers.started(endpoint);
    return endpoint.forMember();
  }

  get unchecked(): string | null {
    return this.#parts.checkers.links.unchecked;
  }

  isStreaming(machine: number): boolean {
    return this.#parts.checkers.snapshots.isStreaming(machine);
  }

  closed(machine: number, how: "exit" | "power"): void {
    this.#parts.checkers.exited(machine);
    this.#parts.tcp.closed(machine, how);
  }

  override storm(dropProbability: number): void {
    super.storm(dropProbability);
    for (const machine of this.ports.keys()) this.#paths.disturbAll(machine);
  }

  override calm(): void {
    super.calm();
    this.#parts.tcp.calm();
  }

  protected blocked(from: number, to: number): void {
    this.#paths.blocked(from, to);
  }

  protected reopened(from: number, to: number): void {
    this.#parts.tcp.reopened(from, to);
  }
}
