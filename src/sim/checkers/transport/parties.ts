/**
 * The running transports, and when one must be able to reach another. A transport may lose anything while a fault
 * lasts, so most rules apply only to a steady link: one that nothing has disturbed for long enough to reconnect.
 */
import type { MemberId } from "../../../base/ids.ts";
import type { TransportPlan } from "../../transport/plan.ts";
import type { Host } from "../../transport/socket.ts";
import type { Tcp } from "../../transport/tcp.ts";
import { memberId, type World } from "../../world/world.ts";

/** One process's transport, as the checkers see it. */
export interface Party {
  readonly number: number;
  readonly name: string;
  readonly host: Host;
  /** As last passed to `setPeers`. */
  readonly peers: ReadonlyMap<MemberId, readonly string[]>;
  readonly removed: ReadonlySet<MemberId>;
  /** When it got its handler. Null until then. */
  readonly readyAtUs: number | null;
  /** Since when it has been ready and not paused. It is in the future while it is not, and once it is closed. */
  readonly runningSinceUs: number;
  readonly isToldRemoved: boolean;
  /** The number of its pending timers. */
  readonly timers: number;
  isConnectedTo(peer: MemberId): boolean;
  /** For how long, by its own clock, it has taken the peer for connected. Null if it does not. */
  connectedForUs(peer: MemberId): number | null;
}

/** The interval of the checks that no event triggers. */
export const POLL_US = 250_000;

export class Parties {
  readonly world: World;
  readonly tcp: Tcp;
  /** By machine. Null while it has no transport. */
  readonly all: (Party | null)[];
  /** By machine, when its last process ended. */
  readonly exitedAtUs: number[];
  /**
   * The time in which a transport must notice a dead connection and replace it. It needs a little over one election
   * timeout for that, and as long again for each URL whose dial hangs.
   */
  readonly reconnectUs: number;

  constructor(tcp: Tcp, { addressing }: TransportPlan, machines: number) {
    this.world = tcp.world;
    this.tcp = tcp;
    this.all = new Array<Party | null>(machines).fill(null);
    this.exitedAtUs = new Array<number>(machines).fill(0);
    const elections = addressing.kind === "dead-url" && addressing.hangs ? 3.5 : 2;
    this.reconnectUs = (elections * this.world.scenario.electionMs + 1_000) * 1000;
  }

  get nowUs(): number {
    return this.world.scheduler.nowUs;
  }

  fail(text: string): void {
    this.world.fail("transport", text);
  }

  /** The time since which both processes have run and nothing has disturbed them. It is in the future otherwise. */
  undisturbedSinceUs(sender: Party, to: number): number {
    const receiver = this.all[to] ?? null;
    if (receiver === null) return Number.POSITIVE_INFINITY;
    if (!this.#canFind(sender, receiver) || !this.#canFind(receiver, sender)) return Number.POSITIVE_INFINITY;
    return Math.max(sender.runningSinceUs, receiver.runningSinceUs, this.tcp.paths.clearSinceUs(sender.number, to));
  }

  /** The time from which the sender's connection must work. It is in the future while it need not. */
  steadySinceUs(sender: Party, to: number): number {
    const receiver = this.all[to] ?? null;
    const [senderId, receiverId] = [memberId(sender.number), memberId(to)];
    if (receiver === null || receiver.removed.has(senderId) || sender.removed.has(receiverId))
      return Number.POSITIVE_INFINITY;
    const sinceUs = this.undisturbedSinceUs(sender, to) + this.reconnectUs;
    if (sender.peers.has(receiverId)) return sinceUs;
    // A member dials a peer that it does not list only after that peer has connected.
    const forUs = receiver.connectedForUs(senderId);
    return forUs === null ? Number.POSITIVE_INFINITY : Math.max(sinceUs, this.nowUs - forUs + this.reconnectUs);
  }

  isSteady(sender: Party, to: number): boolean {
    return this.steadySinceUs(sender, to) <= this.nowUs;
  }

  /**
   * While DNS returns a former address of `moved`, `seeker` knows the new one only from being dialled, and tries it
   * once. So it must succeed only if nothing disturbs that attempt, and no third member reports the former address.
   */
  #canFind(seeker: Party, moved: Party): boolean {
    if (!this.tcp.isStale(moved.number)) return true;
    const { readyAtUs } = moved;
    const { number } = seeker;
    if (readyAtUs === null || !moved.peers.has(memberId(number))) return false;
    if (moved.runningSinceUs > readyAtUs || moved.removed.has(memberId(number))) return false;
    // By then, every member that was running has noticed that the former process is gone.
    const noticedUs = readyAtUs - this.reconnectUs;
    return (
      (this.exitedAtUs[moved.number] as number) <= noticedUs &&
      this.tcp.paths.clearSinceUs(number, moved.number) <= readyAtUs &&
      this.all.every((other) => other === null || other === moved || other.runningSinceUs <= noticedUs)
    );
  }
}

export function secondsOf(us: number): string {
  return `${(us / 1e6).toFixed(1)} s`;
}
