/**
 * The production transport of one process, wired as in `etcd/server`. All that passes between it and its member, its
 * clock or its sockets is shown to the checkers.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import type { Clock } from "../../env/clock.ts";
import type { StreamAddress } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import type { ClusterTransport, ClusterTransportHandler, SnapshotSource } from "../../env/transport.ts";
import { KNOBS } from "../../etcd/knobs.ts";
import type { Message } from "../../etcd/model.ts";
import { PeerTransport } from "../../etcd/peer/transport.ts";
import type { TransportCheckers } from "../checkers/transport/checkers.ts";
import type { Party } from "../checkers/transport/parties.ts";
import type { NetworkUser } from "../world/network.ts";
import type { NetworkPort, NetworkProcess } from "../world/streams.ts";
import { machineName, machineOf, type World } from "../world/world.ts";
import { INITIAL_STATE, streamsOf, withTurns } from "./environment.ts";
import type { TransportPlan } from "./plan.ts";
import type { SnapshotFaults } from "./snapshot-faults.ts";
import type { Host, Socket } from "./socket.ts";
import type { Tcp } from "./tcp.ts";

export interface EndpointParts {
  readonly world: World;
  readonly plan: TransportPlan;
  readonly tcp: Tcp;
  readonly checkers: TransportCheckers;
  readonly snapshotFaults: SnapshotFaults;
  readonly rng: Prng;
  /** Counts messages, and returns those that no fault drops. */
  readonly leaving: (messages: readonly Message[]) => readonly Message[];
  readonly arrived: (messages: readonly Message[]) => void;
}

export class Endpoint implements Party {
  readonly number: number;
  readonly name: string;
  readonly host: Host;
  peers: ReadonlyMap<MemberId, readonly string[]> = new Map();
  removed: ReadonlySet<MemberId> = new Set();
  readyAtUs: number | null = null;
  isClosed = false;
  isToldRemoved = false;
  timers = 0;
  readonly #parts: EndpointParts;
  readonly #process: NetworkProcess;
  readonly #clock: Clock;
  readonly #transport: PeerTransport;
  readonly #server: ReturnType<PeerTransport["makeServer"]>;
  /** Set while `sendSnapshot` runs, for the socket that it dials. */
  #onDial: ((socket: Socket) => void) | null = null;

  constructor(parts: EndpointParts, port: NetworkPort, user: NetworkUser, isRestart: boolean) {
    const { world, plan, tcp, rng } = parts;
    const { process, identity } = user;
    const { addressing } = plan;
    const run = (action: () => void): void => port.run(process, action);
    this.number = machineOf(identity.member);
    this.name = machineName(this.number);
    this.host = tcp.start(this.number, run, isRestart);
    this.#parts = parts;
    this.#process = process;
    this.#clock = user.clock;
    this.#transport = new PeerTransport({
      identity,
      initialState: INITIAL_STATE,
      get peerUrls() {
        return [...port.addresses].slice(-1);
      },
      addressesOf: (_, urls) => tcp.addressesOf(urls),
      followsPeers: addressing.kind === "fixed" ? addressing.followsPeers : addressing.kind === "moving",
      heartbeatMs: world.scenario.heartbeatMs,
      electionMs: world.scenario.electionMs,
      knobs: { ...KNOBS, ...plan.knobs },
      limits: plan.limits,
      network: streamsOf((address) => this.#dial(address)),
      clock: withTurns(this.#countingTimers(user.clock), world.scheduler, run),
      trace: this.#failingOnErrors(user.trace),
      prng: rng.fork(),
    });
    this.#server = this.#transport.makeServer();
    this.host.accept = (stream) => this.#server.accept(stream);
  }

  get runningSinceUs(): number {
    const { alive, paused, resumedAtUs } = this.#process;
    if (!alive || paused || this.isClosed || this.readyAtUs === null) return Number.POSITIVE_INFINITY;
    return Math.max(this.readyAtUs, resumedAtUs);
  }

  isConnectedTo(peer: MemberId): boolean {
    return this.#transport.connectedSinceMs(peer) !== null;
  }

  connectedForUs(peer: MemberId): number | null {
    const sinceMs = this.#transport.connectedSinceMs(peer);
    return sinceMs === null ? null : (this.#clock.monotonicMs() - sinceMs) * 1000;
  }

  /** The transport as the member sees it. A process that has just died may still finish its step, without effect. */
  forMember(): ClusterTransport<Message> {
    const { checkers, leaving } = this.#parts;
    const transport = this.#transport;
    return {
      send: (to, all) => {
        const messages = this.#process.alive ? leaving(all) : [];
        if (messages.length > 0) checkers.messages.send(this, to, messages, () => transport.send(to, messages));
      },
      receive: (handler) => this.#receive(handler),
      setPeers: (peers, removed) => {
        if (this.isClosed || !this.#process.alive) return;
        checkers.peersChange(this, peers, removed);
        this.peers = peers;
        this.removed = new Set(removed);
        if (this.readyAtUs !== null) transport.setPeers(peers, removed);
      },
      sendSnapshot: async (to, source) => this.#process.alive && this.#sendSnapshot(to, source),
      request: async (to, request, timeoutMs) =>
        this.#process.alive
          ? checkers.requests.send(this, to, request, timeoutMs, () => transport.request(to, request, timeoutMs))
          : null,
      close: () => this.#close(),
    };
  }

  /** A simulated store loads at once, so the delay that a large one would cause is put here. */
  #receive(handler: ClusterTransportHandler<Message>): void {
    const { world, plan, rng } = this.#parts;
    this.#clock.after(rng.float() * plan.loadMaxMs, () => {
      if (this.isClosed) return;
      if (this.host.sockets.size > 0) world.count("transport: members dialled while they were loading");
      this.readyAtUs = world.scheduler.nowUs;
      this.#transport.setPeers(this.peers, this.removed);
      this.#transport.receive(this.#observed(handler));
    });
  }

  #observed(handler: ClusterTransportHandler<Message>): ClusterTransportHandler<Message> {
    const { world, checkers, arrived } = this.#parts;
    return {
      messages: (from, messages) => {
        checkers.messages.arrived(this, from, messages);
        arrived(messages);
        handler.messages(from, messages);
      },
      unreachable: (peer) => {
        checkers.messages.unreachable(this, peer);
        handler.unreachable(peer);
      },
      snapshot: (from, header, bytes) =>
        checkers.snapshots.offered(this, from, header, bytes, () => handler.snapshot(from, header, bytes)),
      request: (from, request) => checkers.requests.arrived(this, from, request, () => handler.request(from, request)),
      removed: () => {
        world.count("transport: members told of their removal");
        this.isToldRemoved = true;
        handler.removed();
      },
    };
  }

  #sendSnapshot(to: MemberId, source: SnapshotSource): Promise<boolean> {
    const { checkers, snapshotFaults } = this.#parts;
    const faulty = snapshotFaults.applyTo(source);
    return checkers.snapshots.send(this, to, faulty.source, faulty.isDamaged, (observed) => {
      this.#onDial = (socket) => {
        socket.carriesSnapshot = true;
        socket.tamper = faulty.tamper;
      };
      const sent = this.#transport.sendSnapshot(to, observed);
      this.#onDial = null;
      return sent;
    });
  }

  async #close(): Promise<void> {
    this.isClosed = true;
    this.peers = new Map();
    this.host.accept = null;
    await this.#transport.close();
    await this.#server.close(0);
    this.#parts.checkers.stopped(this);
  }

  #dial(address: StreamAddress): Socket {
    const socket = this.#parts.tcp.connect(this.host, address);
    this.#onDial?.(socket);
    if (this.#process.alive) this.#parts.checkers.links.dialled(this, socket);
    else socket.destroy();
    return socket;
  }

  #countingTimers(clock: Clock): Clock {
    return {
      ...clock,
      after: (delayMs, action) => {
        let isPending = true;
        const settle = (): void => {
          if (isPending) this.timers--;
          isPending = false;
        };
        this.timers++;
        const timer = clock.after(delayMs, () => {
          settle();
          action();
        });
        return {
          cancel: () => {
            settle();
            timer.cancel();
          },
        };
      },
    };
  }

  /** The gRPC server logs an unexpected exception as an error, and carries on. */
  #failingOnErrors(trace: Trace): Trace {
    const { world } = this.#parts;
    return {
      ...trace,
      error: (message, fields) => world.fail("assertion", `${this.name}: ${message}: ${String(fields?.["error"])}`),
    };
  }
}
