/** Reserves local ports for a run, safely against other runs on the same host. */
import { randomInt } from "node:crypto";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Server } from "node:net";

/** The default ports of etcd and Toxiproxy, which the user may need for their own. */
const FORBIDDEN: ReadonlySet<number> = new Set([2379, 2380, 8474]);
/**
 * Ports come from below the ephemeral ranges of Linux and macOS, so that no outgoing connection takes a member's port
 * while it is down.
 */
const PORT_MIN = 11_000;
const PORT_END = 32_000;
const ATTEMPTS_MAX = 500;

interface Reservation {
  /**
   * A UDP socket on the same port number. Other faultline runs try to bind it first, so the port stays reserved while
   * nothing listens on TCP, as after `release` or while a member is down. It does not keep the process alive.
   */
  readonly claim: Socket;
  /**
   * A listener that holds the TCP port against programs other than faultline, which ignore the UDP claim. Null once
   * released.
   */
  listener: Server | null;
}

/**
 * Hands out free ports on 127.0.0.1, each once, and holds them against concurrent runs until `close`. Ports do not
 * affect a run's outcome, so they are not seeded.
 */
export class Ports {
  readonly #given = new Set<number>();
  readonly #held = new Map<number, Reservation>();
  readonly #nextCandidate: () => number;

  /** `nextCandidate` returns the next port to try. */
  constructor(nextCandidate: () => number = () => randomInt(PORT_MIN, PORT_END)) {
    this.#nextCandidate = nextCandidate;
  }

  /** Reserves a free port. Rejects if none is found in 500 attempts. */
  async reserve(): Promise<number> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const port = this.#nextCandidate();
      if (this.#given.has(port) || FORBIDDEN.has(port)) continue;
      // Mark the port as taken before the await, because a concurrent call may pick the same number.
      this.#given.add(port);
      const held = await hold(port);
      if (held === null) {
        this.#given.delete(port);
        continue;
      }
      this.#held.set(port, held);
      return port;
    }
    throw new Error(`no free port found on 127.0.0.1 between ${PORT_MIN} and ${PORT_END}`);
  }

  /** Reserves a port that the user has chosen. Resolves with false if it is in use. */
  async claim(port: number): Promise<boolean> {
    const held = await hold(port);
    if (held === null) return false;
    this.#given.add(port);
    this.#held.set(port, held);
    return true;
  }

  /** Frees the TCP port so that its intended user can bind it. Other runs still cannot take it before `close`. */
  async release(port: number): Promise<void> {
    const held = this.#held.get(port);
    if (held === undefined || held.listener === null) return;
    const { listener } = held;
    held.listener = null;
    await new Promise<void>((resolve) => listener.close(() => resolve()));
  }

  /** Gives up all ports. Call once nothing of the run listens on them. */
  async close(): Promise<void> {
    const all = [...this.#held];
    await Promise.all(all.map(([port]) => this.release(port)));
    // Deleting first keeps a concurrent `close` from closing a socket twice.
    const claims = all.flatMap(([port, { claim }]) => (this.#held.delete(port) ? [closed(claim)] : []));
    await Promise.all(claims);
  }
}

/** Reserves one port. Resolves with null if it is in use or claimed by another run. */
async function hold(port: number): Promise<Reservation | null> {
  const claim = createSocket("udp4").unref();
  claim.bind({ address: "127.0.0.1", port, exclusive: true });
  if (!(await isListening(claim))) {
    await closed(claim);
    return null;
  }
  // The port has not been announced yet, so any connection is a stray one.
  const listener = createServer((socket) => socket.destroy());
  listener.listen({ host: "127.0.0.1", port, exclusive: true });
  if (await isListening(listener)) return { claim, listener };
  await closed(claim);
  return null;
}

async function isListening(socket: Server | Socket): Promise<boolean> {
  try {
    await once(socket, "listening");
    return true;
  } catch {
    return false;
  }
}

function closed(claim: Socket): Promise<void> {
  return new Promise((resolve) => {
    claim.close(() => resolve());
  });
}
