/**
 * Checks a transport's connections and timers:
 *
 * - A steady link is connected, and one on which the peer has long been gone is not.
 * - A removed member that can reach a peer is told of its removal.
 * - A transport dials only current peers, at their current URLs, and at a limited rate.
 * - It keeps no more sockets and timers than it needs, and none once it is closed.
 */
import type { Socket } from "../../transport/socket.ts";
import { machineName, machineOf, memberId } from "../../world/world.ts";
import { type Parties, type Party, POLL_US, secondsOf } from "./parties.ts";

/** Dials of one peer between two polls. Backoff allows a fifth of this. */
const DIALS_MAX = 50;
/** A removed member that gets to dial this often was not told. The first dial may go to a URL that does not work. */
const REMOVED_DIALS_MAX = 4;
/** The main connection and the priority connection. */
const CONNECTIONS_MAX = 2;
/** A connection has timers for its handshake, its deadlines, its pings and a snapshot's data. */
const TIMERS_PER_SOCKET = 4;

interface LinkState {
  dials: number;
  /** The start of the steady period that was last counted. */
  countedUs: number;
  /** When the sender has dialled a peer that knows it to be removed. */
  readonly removedDialsUs: number[];
}

export class LinkChecker {
  readonly #parties: Parties;
  readonly #links: readonly (readonly LinkState[])[];

  constructor(parties: Parties) {
    this.#parties = parties;
    this.#links = parties.all.map(() => parties.all.map(() => ({ dials: 0, countedUs: 0, removedDialsUs: [] })));
  }

  /** Names a link that has not yet had its time to reconnect, or is null. */
  get unchecked(): string | null {
    for (const sender of this.#parties.all.filter((party) => party !== null)) {
      for (const to of sender.peers.keys().map(machineOf)) {
        const steadyUs = this.#parties.steadySinceUs(sender, to);
        if (Number.isFinite(steadyUs) && this.#link(sender, to).countedUs !== steadyUs)
          return `the link from ${sender.name} to ${machineName(to)} is still being disturbed`;
      }
    }
    return null;
  }

  dialled(sender: Party, socket: Socket): void {
    const parties = this.#parties;
    const { to } = socket;
    this.#checkWanted(sender, socket, "dials");
    if (++this.#link(sender, to).dials > DIALS_MAX)
      parties.fail(`${sender.name} has dialled ${machineName(to)} ${DIALS_MAX} times within ${POLL_US / 1000} ms`);
    if (socket.carriesSnapshot) return;
    if (connectionsOf(sender, to).length > 1) parties.world.count("transport: priority connections");
    else if (this.#awaitsRemoval(sender, to)) {
      this.#link(sender, to).removedDialsUs.push(parties.nowUs);
      this.#checkToldRemoved(sender, to);
    }
  }

  /** `transfers` is the number of snapshots that the sender is sending to that machine. */
  poll(sender: Party, to: number, transfers: number): void {
    const parties = this.#parties;
    const link = this.#link(sender, to);
    link.dials = 0;
    const connections = connectionsOf(sender, to);
    for (const socket of connections) this.#checkWanted(sender, socket, "keeps a connection to");
    const all = dialledBy(sender, to).length;
    if (connections.length > CONNECTIONS_MAX || all - connections.length > transfers)
      parties.fail(
        `${sender.name} has ${all} open connections to ${machineName(to)}, and ${transfers} snapshots for it`,
      );
    if (!sender.peers.has(memberId(to))) return;
    if (sender.isConnectedTo(memberId(to))) this.#checkHeard(sender, to, connections);
    this.#checkToldRemoved(sender, to);
    const steadyUs = parties.steadySinceUs(sender, to);
    if (steadyUs > parties.nowUs) return;
    if (!sender.isConnectedTo(memberId(to))) {
      const calm = secondsOf(parties.nowUs - parties.undisturbedSinceUs(sender, to));
      parties.world.fail(
        "not live",
        `${sender.name} is not connected to ${machineName(to)} after ${calm} without a fault`,
      );
    }
    if (link.countedUs === steadyUs) return;
    link.countedUs = steadyUs;
    parties.world.count("transport: reconnections checked");
    if (parties.tcp.isStale(to)) parties.world.count("transport: reconnections checked while DNS was stale");
  }

  pollTimers({ name, timers, host }: Party): void {
    // Each peer may also have a backoff, and the server has its deadlines.
    if (timers > TIMERS_PER_SOCKET * host.sockets.size + this.#parties.all.length)
      this.#parties.fail(`${name} has ${timers} timers for ${host.sockets.size} sockets`);
  }

  /** A snapshot's socket and its handshake timer may outlast the transport until a read of the file returns. */
  stopped({ name, timers, host }: Party): void {
    this.#parties.world.count("transport: shutdowns");
    const open = [...host.sockets].filter(({ isOpen, awaitsAccept }) => isOpen && !awaitsAccept);
    const reading = [...host.sockets].filter((socket) => socket.carriesSnapshot);
    const left = open.filter((socket) => !reading.includes(socket));
    if (left.length > 0 || timers > reading.length)
      this.#parties.fail(`${name} has closed its transport, but still has ${left.length} sockets and ${timers} timers`);
  }

  #checkWanted(sender: Party, { to, remote }: Socket, verb: string): void {
    const urls = sender.peers.get(memberId(to));
    const isWanted =
      urls === undefined
        ? !sender.removed.has(memberId(to)) && sender.host.sockets.values().some((s) => !s.isDialled && s.to === to)
        : this.#parties.tcp.addressesOf(urls).some(({ host, port }) => `${host}:${port}` === remote);
    if (!isWanted) this.#parties.fail(`${sender.name} ${verb} ${remote}, which is not the URL of one of its peers`);
  }

  #checkHeard(sender: Party, to: number, connections: readonly Socket[]): void {
    const { nowUs, reconnectUs } = this.#parties;
    const heardUs = Math.max(sender.runningSinceUs, ...connections.map(({ receivedAtUs }) => receivedAtUs));
    // A socket that the kernel has just closed is reported in a moment.
    const isClosing = sender.host.sockets.values().some((socket) => socket.to === to && socket.isClosed);
    if (heardUs + reconnectUs < nowUs && !isClosing)
      this.#parties.fail(
        `${sender.name} takes ${machineName(to)} for connected after ${secondsOf(nowUs - heardUs)} of silence`,
      );
  }

  #awaitsRemoval({ number, isToldRemoved }: Party, to: number): boolean {
    return !isToldRemoved && this.#parties.all[to]?.removed.has(memberId(number)) === true;
  }

  #checkToldRemoved(sender: Party, to: number): void {
    const parties = this.#parties;
    if (!this.#awaitsRemoval(sender, to)) return;
    const sinceUs = parties.undisturbedSinceUs(sender, to);
    const dials = this.#link(sender, to).removedDialsUs.filter((atUs) => atUs > sinceUs).length;
    if (dials >= REMOVED_DIALS_MAX || sinceUs + parties.reconnectUs < parties.nowUs)
      parties.fail(`${sender.name} was not told of its removal, although it can reach ${machineName(to)}`);
  }

  #link({ number }: Party, to: number): LinkState {
    return this.#links[number]?.[to] as LinkState;
  }
}

function dialledBy({ host }: Party, to: number): Socket[] {
  return [...host.sockets].filter((socket) => socket.to === to && socket.isDialled && socket.isOpen);
}

/** The open connections that carry the sender's messages. */
function connectionsOf(sender: Party, to: number): Socket[] {
  return dialledBy(sender, to).filter((socket) => !socket.carriesSnapshot);
}
