/** The machines' kernels and DNS: dialling, listening, connections that fail, and what a crash does to the sockets. */
import type { Prng } from "../../base/prng.ts";
import type { StreamAddress } from "../../env/streams.ts";
import { machineName, type World } from "../world/world.ts";
import { type Paths, RETRANSMIT_US } from "./paths.ts";
import type { Addressing } from "./plan.ts";
import { type Host, type Medium, Socket } from "./socket.ts";

/** The ports of the URLs that do not work. A machine's process listens on all others. */
const REFUSING_PORT = 1;
const HANGING_PORT = 2;
const SYN_RETRY_US = 1_000_000;
/** How long DNS returns a machine's former address. */
const STALE_US = 10_000_000;

interface Kernel {
  hasPower: boolean;
  ip: string;
  /** The address that DNS returns for the machine's name. */
  resolvedIp: string;
  host: Host | null;
  moves: number;
}

export class Tcp implements Medium {
  readonly world: World;
  readonly paths: Paths;
  readonly sending: Set<Socket> = new Set();
  readonly #addressing: Addressing;
  readonly #rng: Prng;
  /** The last one is the stranger's. */
  readonly #kernels: readonly Kernel[];
  /** The segments that each dialled socket's connection may still send before it fails. */
  readonly #lifetimes = new WeakMap<Socket, number>();
  #dials = 0;

  constructor(world: World, paths: Paths, addressing: Addressing, machines: number) {
    this.world = world;
    this.paths = paths;
    this.#addressing = addressing;
    this.#rng = world.rng("tcp");
    this.#kernels = Array.from({ length: machines + 1 }, (_, number) => {
      return { hasPower: true, ip: ipOf(number, 0), resolvedIp: ipOf(number, 0), host: null, moves: 0 };
    });
  }

  hasPower(machine: number): boolean {
    return this.#kernel(machine).hasPower;
  }

  /** Whether DNS returns an address that the machine no longer has. */
  isStale(machine: number): boolean {
    const { ip, resolvedIp } = this.#kernel(machine);
    return ip !== resolvedIp;
  }

  /** Whether no segment is in transit between the two machines. */
  isIdle(one: number, other: number): boolean {
    for (const socket of this.sending) if (isBetween(socket, one, other)) return false;
    return true;
  }

  /** The addresses behind a member's URLs. */
  addressesOf(urls: readonly string[]): StreamAddress[] {
    const addresses = urls.map((url): StreamAddress => {
      const [host = "", port] = url.slice("http://".length).split(":");
      return { host, port: Number(port) };
    });
    const [first] = addresses;
    if (this.#addressing.kind !== "dead-url" || first === undefined) return addresses;
    return [{ host: first.host, port: this.#addressing.hangs ? HANGING_PORT : REFUSING_PORT }, ...addresses];
  }

  /** A process starts on the machine. */
  start(number: number, run: Host["run"], isRestart: boolean): Host {
    const kernel = this.#kernel(number);
    const addressing = this.#addressing;
    if (isRestart && addressing.kind === "moving" && addressing.machine === number && !this.paths.isCalm) {
      const moves = ++kernel.moves;
      kernel.ip = ipOf(number, moves);
      this.world.count("transport: restarts with a new IP address");
      this.world.log(machineName(number), () => `tcp: has the new address ${kernel.ip}`);
      this.world.scheduler.after(STALE_US, () => kernel.moves === moves && this.#refresh(number));
    }
    kernel.hasPower = true;
    kernel.host = { number, ip: kernel.ip, sockets: new Set(), accept: null, run };
    return kernel.host;
  }

  /** The machine's process has ended, or never got as far as `start`. */
  closed(number: number, how: "exit" | "power"): void {
    const kernel = this.#kernel(number);
    const sockets = [...(kernel.host?.sockets ?? [])];
    kernel.host = null;
    if (how === "exit") {
      for (const socket of sockets) socket.destroy();
      return;
    }
    kernel.hasPower = false;
    this.world.count("transport: connections left half-open by a power loss", sockets.length);
    for (const socket of [...sockets, ...this.sending]) if (socket.from === number) socket.fail("the power is off");
  }

  /** Brings DNS up to date. */
  calm(): void {
    for (const number of this.#kernels.keys()) if (this.isStale(number)) this.#refresh(number);
  }

  reopened(one: number, other: number): void {
    this.paths.disturb(one, other, RETRANSMIT_US);
    for (const socket of this.sending)
      if (isBetween(socket, one, other)) socket.retransmit(this.#rng.below(RETRANSMIT_US));
  }

  connect(host: Host, address: StreamAddress): Socket {
    const to = Number(address.host.slice(1)) - 1;
    const socket = new Socket(this, host, to, `${address.host}:${address.port}`, true);
    const ip = address.ip ?? this.#kernel(to).resolvedIp;
    this.world.log(machineName(host.number), () => `tcp: dials ${socket.remote} at ${ip}`);
    if (ip !== this.#kernel(to).resolvedIp) this.world.count("transport: dials of an address that DNS does not return");
    this.#lifetimes.set(socket, this.paths.lifetime());
    const attempt = (waitUs: number): void => {
      this.world.scheduler.after(waitUs + this.paths.delayUs(socket), () => {
        if (socket.isClosed || this.#answer(socket, host, ip, address.port)) return;
        if (waitUs === 0) this.world.count("transport: dials unanswered");
        attempt(Math.max(SYN_RETRY_US, 2 * waitUs));
      });
    };
    attempt(0);
    return socket;
  }

  wrote(socket: Socket): void {
    const { peer } = socket;
    if (peer === null || this.paths.isCalm) return;
    const dialled = socket.isDialled ? socket : peer;
    const left = this.#lifetimes.get(dialled) as number;
    this.#lifetimes.set(dialled, left - 1);
    if (left !== 0) return;
    this.paths.disturb(socket.from, socket.to);
    const victims = this.#rng.pick([[socket], [peer], [socket, peer]]);
    if (this.#rng.float() < 0.5) for (const victim of victims) victim.blackHole();
    else {
      this.world.count("transport: connections reset");
      for (const victim of victims) victim.fail("ECONNRESET");
    }
  }

  /** A SYN arrives. Returns whether the dialling socket gets an answer, which may be a refusal. */
  #answer(socket: Socket, dialler: Host, ip: string, port: number): boolean {
    const { from, to } = socket;
    const kernel = this.#kernel(to);
    const fate = this.paths.fateOf(socket);
    if (fate !== "rejected") {
      if (fate !== "passes" || this.paths.fateOf({ from: to, to: from, isDialled: false }) !== "passes") return false;
      if (!kernel.hasPower || ip !== kernel.ip || port === HANGING_PORT) return false;
    }
    const { host } = kernel;
    if (fate === "rejected" || host?.accept == null || port === REFUSING_PORT) {
      this.world.count("transport: dials refused");
      socket.fail("ECONNREFUSED");
      return true;
    }
    // The kernel completes the handshake, also for a paused process.
    const accepted = new Socket(this, host, from, `${dialler.ip}:${30_000 + this.#dials++}`, false);
    socket.establish(accepted);
    accepted.awaitsAccept = true;
    host.run(() => {
      accepted.awaitsAccept = false;
      if (host.accept === null) accepted.destroy();
      else host.accept(accepted);
    });
    return true;
  }

  #refresh(number: number): void {
    const kernel = this.#kernel(number);
    kernel.resolvedIp = kernel.ip;
    this.paths.disturbAll(number);
  }

  #kernel(number: number): Kernel {
    return this.#kernels[number] as Kernel;
  }
}

function ipOf(machine: number, moves: number): string {
  return `10.${machine + 1}.${moves >> 8}.${moves & 0xff}`;
}

function isBetween({ from, to }: Socket, one: number, other: number): boolean {
  return (from === one && to === other) || (from === other && to === one);
}
