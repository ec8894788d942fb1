/** The settings of a seed that runs the production peer transport, and how they are picked. */
import type { Prng } from "../../base/prng.ts";
import type { Knobs } from "../../etcd/knobs.ts";
import type { PeerLimits } from "../../etcd/peer/sender.ts";

export interface TransportPlan {
  readonly limits: PeerLimits;
  readonly knobs: Pick<Knobs, "peerFrameBytes" | "snapshotChunkBytes">;
  /** A time in which each connection is too slow for the load. It ends early if the faults do. Null for none. */
  readonly throttle: { readonly atMs: number; readonly durationMs: number; readonly bytesPerSecond: number } | null;
  /**
   * What a blocked link from i to j stops: all packets from i to j, as a packet filter does, or both directions of the
   * connections that i dialled, as a proxy does. Only the second leaves j able to send messages to i.
   */
  readonly blocks: "packets" | "connections";
  readonly addressing: Addressing;
  /** The longest time for which a starting member accepts connections while it is still loading its store. */
  readonly loadMaxMs: number;
  /** A process that is no member but dials one. Null if there is none. */
  readonly stranger: StrangerPlan | null;
}

export type Addressing =
  | { readonly kind: "fixed"; readonly followsPeers: boolean }
  /** Each member has a further URL before the working one. Its dials are refused, or never answered. */
  | { readonly kind: "dead-url"; readonly hangs: boolean }
  /** Like a pod, this machine restarts with a new IP address while DNS still returns the old one. */
  | { readonly kind: "moving"; readonly machine: number };

export interface StrangerPlan {
  readonly atMs: number;
  /** The machine that it dials, and the one that it claims to be. */
  readonly target: number;
  readonly claimed: number;
  /** What is wrong with its hello. */
  readonly wrong: "cluster" | "recipient" | "initial state";
}

/** The share of seeds with the production transport. Each costs about half as much again as one with the model. */
const SHARE = 0.3;
const MIB = 1024 * 1024;

/** Returns null for a seed that uses the model. Buffers scale with `valueMaxBytes`, so that every load fills them. */
export function transportOf(rng: Prng, members: number, valueMaxBytes: number): TransportPlan | null {
  if (members === 1 || rng.float() >= SHARE) return null;
  const unit = Math.max(256, valueMaxBytes);
  const target = rng.below(members);
  return {
    limits: {
      queueBytes: rng.pick([2 * unit, 8 * unit, 64 * MIB]),
      streamQueueBytes: rng.pick([0, 0, unit, MIB]),
      streamWindowBytes: rng.pick([unit, 4 * unit, MIB]),
    },
    knobs: {
      peerFrameBytes: rng.pick([1, 200, 4 * MIB]),
      snapshotChunkBytes: rng.pick([2 * unit, 8 * unit, MIB / 4]),
    },
    throttle: rng.pick([
      null,
      { atMs: 1_000 + rng.below(32_000), durationMs: 8_000, bytesPerSecond: Math.max(1_000, unit) },
    ]),
    blocks: rng.pick(["packets", "connections"]),
    addressing: rng.pick<Addressing>([
      { kind: "fixed", followsPeers: false },
      { kind: "fixed", followsPeers: true },
      { kind: "dead-url", hangs: rng.float() < 0.5 },
      { kind: "moving", machine: rng.below(members) },
    ]),
    loadMaxMs: rng.pick([0, 600]),
    stranger: rng.pick<StrangerPlan | null>([
      null,
      {
        atMs: 1_000 + rng.below(30_000),
        target,
        claimed: (target + 1) % members,
        wrong: rng.pick(["cluster", "recipient", "initial state"]),
      },
    ]),
  };
}
