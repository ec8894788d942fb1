/** What each kind of fault does to a simulated cluster. A new kind needs a row, or the property test fails. */
import type { Prng } from "../../../../src/base/prng.ts";

type Link = readonly [from: string, to: string];

export interface Effect {
  /** The members that the fault's event names. */
  readonly members: readonly string[];
  /** These refuse every request, or hold it until they go on. */
  readonly down?: readonly string[];
  readonly frozen?: readonly string[];
  /** These are down one after the other. */
  readonly inTurn?: readonly string[];
  readonly cuts?: readonly Link[];
  readonly withoutClients?: readonly string[];
  /** What these members' clients, or their messages to and from their peers, wait in addition. */
  readonly slowClients?: readonly string[];
  readonly slowPeers?: readonly string[];
  readonly delayMs?: number;
  /** A new member, which is a learner for the first half of the fault, and a member that leaves for good. */
  readonly joins?: true;
  readonly leaves?: string;
  readonly refusesPuts?: true;
  readonly deposes?: true;
}

type Draw = (members: readonly string[], prng: Prng) => Effect;

function between(some: readonly string[], others: readonly string[]): readonly Link[] {
  return some.flatMap((one) => others.flatMap((other): Link[] => (one === other ? [] : [[one, other]])));
}

function bothWays(some: readonly string[], others: readonly string[]): readonly Link[] {
  return [...between(some, others), ...between(others, some)];
}

/** The members come in a random order, so the first is any. */
function one(field: "down" | "frozen" | "withoutClients" | "slowPeers"): Draw {
  return ([member]) => ({ members: [member], [field]: [member], delayMs: 150 });
}

const harmless: Draw = (members) => ({ members });
const ofApplication: Draw = () => ({ members: [] });
const rolling: Draw = (members) => ({ members, inTurn: members });
const replacing: Draw = ([member]) => ({ members: [member], leaves: member, joins: true });
const killing: Draw = (members, prng) => {
  const down = members.slice(0, prng.pick([1, 1, 2, members.length]));
  return { members: down, down };
};
const delaying: Draw = (all, prng) => {
  const members = prng.pick([all, all.slice(0, 1)]);
  return { members, [prng.pick(["slowClients", "slowPeers"])]: members, delayMs: prng.pick([3, 40, 400]) };
};

export const EFFECTS: Readonly<Record<string, Draw>> = {
  partition: (all, prng) => {
    const members = all.slice(0, prng.pick([1, 1, 2]));
    const rest = all.slice(members.length);
    return { members, cuts: prng.pick([bothWays(members, rest), between(members, rest), between(rest, members)]) };
  },
  bridge: ([bridge, ...rest]) => ({
    members: [bridge],
    cuts: bothWays(rest.slice(0, rest.length / 2), rest.slice(rest.length / 2)),
  }),
  ring: (members) => ({
    members,
    cuts: members.flatMap((member, i) => bothWays([member], [members[(i + 2) % members.length]])),
  }),
  "cut-link": ([a, b]) => ({ members: [a, b], cuts: bothWays([a], [b]) }),
  "cut-clients": one("withoutClients"),
  latency: delaying,
  "packet-loss": delaying,
  pause: one("frozen"),
  "pause-at-lock": one("frozen"),
  kill: killing,
  "power-loss": killing,
  stop: one("down"),
  "kill-at-lock": one("down"),
  "fall-behind": one("down"),
  corrupt: one("down"),
  failpoint: one("down"),
  restore: (members) => ({ members, down: members }),
  "rolling-restart": rolling,
  "change-and-restart": rolling,
  upgrade: rolling,
  disk: one("slowPeers"),
  "delay-locks": one("slowPeers"),
  defragment: one("frozen"),
  clock: ([member]) => ({ members: [member], deposes: true }),
  "move-leader": (members) => ({ members, deposes: true }),
  quota: (members) => ({ members, refusesPuts: true }),
  "replace-member": replacing,
  reconfigure: replacing,
  shrink: ([member]) => ({ members: [member], leaves: member }),
  grow: () => ({ members: [], joins: true }),
  compact: harmless,
  "save-snapshots": harmless,
  "change-users": harmless,
  admin: harmless,
  // The other fault of a pair then stands for the one that it injects.
  nemesis: harmless,
  "revoke-lease": ofApplication,
  "compact-watch": ofApplication,
  "reset-connections": ofApplication,
  "lose-response": ofApplication,
};
