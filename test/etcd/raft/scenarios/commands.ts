/** The commands of the Raft scenario language. */
import assert from "node:assert/strict";
import type { LogIndex, Term } from "../../../../src/base/ids.ts";
import type { Change } from "../../../../src/etcd/model.ts";
import { formatConfiguration, formatEntry } from "../../../../src/etcd/raft/format.ts";
import { LARGE_LIMITS, type TestMember } from "../test-member.ts";
import { nameOf, type Shown, World } from "./world.ts";

/** One line of a scenario: a command name, its arguments, and `key=value` options. */
export interface Command {
  readonly name: string;
  readonly words: readonly string[];
  readonly options: ReadonlyMap<string, string>;
}

export class Scenario {
  #world: World | null = null;
  #proposals = 0;
  #changes = 0;

  get world(): World {
    assert.ok(this.#world !== null, "a scenario begins with nodes");
    return this.#world;
  }

  begin(world: World): void {
    assert.ok(this.#world === null, "a scenario has one cluster");
    this.#world = world;
  }

  nextProposal(): number {
    this.#proposals++;
    return this.#proposals;
  }

  nextChange(): number {
    this.#changes++;
    return this.#changes;
  }
}

type Handler = (scenario: Scenario, command: Command) => void;

/**
 * `nodes 3 [leader=n1] [learners=1] [joining=1] [window=2] [bytes=8] [uncommitted=20]`: creates a cluster and lets it
 * settle. Its last members are the learners. Joining nodes are extra, and start with an empty configuration.
 */
const nodes: Handler = (scenario, { words, options }) => {
  const limits = {
    ...LARGE_LIMITS,
    windowAppends: numberOf(options, "window", LARGE_LIMITS.windowAppends),
    appendBytes: numberOf(options, "bytes", LARGE_LIMITS.appendBytes),
    uncommittedBytes: numberOf(options, "uncommitted", LARGE_LIMITS.uncommittedBytes),
  };
  const initial = Number(words[0]);
  const count = initial + numberOf(options, "joining", 0);
  const world = new World({ count, initial, learners: numberOf(options, "learners", 0) }, limits);
  scenario.begin(world);
  world.shown = "nothing";
  const leader = options.get("leader");
  if (leader !== undefined) elect(world, leader);
  world.settle();
  world.shown = "results";
};

/** `show nothing|results|everything`: sets how much output the following commands record. */
const show: Handler = ({ world }, { words }) => {
  const shown = words[0];
  assert.ok(
    shown === "nothing" || shown === "results" || shown === "everything",
    "show takes nothing, results or everything",
  );
  world.shown = shown satisfies Shown;
};

/** `tick [n1 n2] [times=5]`: ticks the given nodes, or all running ones. */
const tick: Handler = ({ world }, { words, options }) => {
  const members = words.length > 0 ? words.map((name) => world.member(name)) : world.members;
  for (let i = 0; i < numberOf(options, "times", 1); i++) {
    for (const member of members) if (member.core !== null) member.step({ kind: "tick" });
    world.settle();
  }
};

/** `campaign n1 [n2]`: ticks the nodes until their election timeouts elapse, so that they campaign simultaneously. */
const campaign: Handler = ({ world }, { words }) => {
  for (const name of words) expireElectionTimer(world.member(name));
  world.settle();
};

/** `elect n1`: lets all other nodes time out on their leader, then makes n1 campaign. It must win. */
const electCommand: Handler = ({ world }, { words }) => {
  for (const name of words) elect(world, name);
};

/** `cut n1 | n2 n3`: drops all messages between the two sides. `cut n1 > n2`: drops them in one direction. */
const cut: Handler = ({ world }, { words }) => {
  for (const [from, to] of links(words)) world.cut(from, to);
};

/** `hold n1 > n2`, `hold n1 | n2 n3`: holds messages on these links until `deliver` releases them. */
const hold: Handler = ({ world }, { words }) => {
  for (const [from, to] of links(words)) world.hold(from, to);
};

const heal: Handler = ({ world }) => world.heal();

/** `propose n1 [term=1] a b`: proposes these payloads in one turn. With `term`, only as the leader of that term. */
const propose: Handler = (scenario, { words, options }) => {
  const [name = "", ...texts] = words;
  const member = scenario.world.member(name);
  const number = numberOf(options, "term", 0);
  const term = number === 0 ? null : (number as Term);
  for (const text of texts)
    member.step({ kind: "propose", id: scenario.nextProposal(), data: Buffer.from(text), term });
  scenario.world.settle();
};

/** `read-index n1 id=7 [to=9]`: starts reads with ids from `id` to `to` in one turn. */
const readIndex: Handler = ({ world }, { words, options }) => {
  const member = world.member(words[0] ?? "");
  const first = numberOf(options, "id", 1);
  for (let id = first; id <= numberOf(options, "to", first); id++) member.step({ kind: "read-index", id });
  world.settle();
};

const CHANGES: readonly string[] = [
  "add-voter",
  "add-learner",
  "promote",
  "remove",
  "update",
] satisfies Change["kind"][];

/**
 * `change n1 add-voter|add-learner|promote|remove|update n4`: proposes a membership change. Changes are numbered from
 * 1.
 */
const change: Handler = (scenario, { words }) => {
  const [name = "", kind, target = ""] = words;
  assert.ok(kind !== undefined && CHANGES.includes(kind), "change takes a known kind of change");
  const { world } = scenario;
  const wanted: Change = { kind: kind as Change["kind"], member: world.member(target).id };
  world.step(world.member(name), {
    kind: "change",
    id: scenario.nextChange(),
    change: wanted,
    context: new Uint8Array(0),
  });
};

/** `transfer n1 n2`: asks n1 to transfer leadership to n2. */
const transfer: Handler = ({ world }, { words }) =>
  world.step(world.member(words[0] ?? ""), { kind: "transfer", target: world.member(words[1] ?? "").id });

/** `compact n1 5`: compacts n1's log up to index 5. */
const compact: Handler = ({ world }, { words }) => {
  world.member(words[0] ?? "").compact(Number(words[1]) as LogIndex);
  world.settle();
};

/**
 * `stream n1 n3 [breaks]`: completes, or fails, a snapshot transfer. `stream by-hand|at-once`: sets whether transfers
 * wait for that command or complete immediately.
 */
const stream: Handler = ({ world }, { words }) => {
  if (words[0] === "by-hand" || words[0] === "at-once") world.streamsByHand = words[0] === "by-hand";
  else world.endStream(words[0] ?? "", words[1] ?? "", words[2] !== "breaks");
  world.settle();
};

/** `members [n1]`: prints the configuration in effect. */
const members: Handler = ({ world }, { words }) => {
  for (const { id, core } of chosen(world, words))
    if (core !== null)
      world.lines.push(`${nameOf(id)} has members ${formatConfiguration(core.status.configuration, nameOf)}`);
};

/**
 * `persist n1`: completes n1's pending syncs. `persist n1 by-hand|at-once`: sets whether its syncs wait for that
 * command.
 */
const persist: Handler = ({ world }, { words }) => {
  const member = world.member(words[0] ?? "");
  if (words[1] === "by-hand") world.syncsByHand.add(member.id);
  else if (words[1] === "at-once") world.syncsByHand.delete(member.id);
  else world.sync(member);
  world.settle();
};

/**
 * `deliver n1 n2 [count=1]`: delivers the oldest held messages. `deliver by-hand|at-once`: holds or releases all links.
 */
const deliver: Handler = ({ world }, { words, options }) => {
  const names = world.members.map(({ id }) => nameOf(id));
  if (words[0] === "by-hand") for (const [from, to] of links([...names, "|", ...names])) world.hold(from, to);
  else if (words[0] === "at-once") world.release();
  else world.take(words[0] ?? "", words[1] ?? "", numberOf(options, "count", 1), "deliver");
  world.settle();
};

/** `duplicate n1 n2`: delivers the oldest held message and keeps it in flight. */
const duplicate: Handler = ({ world }, { words }) => world.take(words[0] ?? "", words[1] ?? "", 1, "duplicate");

/** `lose n1 n2 [count=1]`: drops the oldest held messages. */
const lose: Handler = ({ world }, { words, options }) =>
  world.take(words[0] ?? "", words[1] ?? "", numberOf(options, "count", 1), "lose");

/** `messages`: prints the messages in flight. */
const messages: Handler = ({ world }) => {
  world.lines.push(...world.inFlight());
};

/** `unreachable n1 n2`: reports to n1 that its connection to n2 broke. */
const unreachable: Handler = ({ world }, { words }) =>
  world.step(world.member(words[0] ?? ""), { kind: "unreachable", peer: world.member(words[1] ?? "").id });

/** `crash n1`: simulates a power loss, which discards everything unsynced. */
const crash: Handler = ({ world }, { words }) => {
  for (const name of words) world.member(name).crash();
};

const restart: Handler = ({ world }, { words }) => {
  for (const name of words) world.member(name).start();
  world.settle();
};

/** `status [n1]`: prints role, term, vote and log indexes, and a leader's progress per peer. */
const status: Handler = ({ world }, { words }) => {
  for (const member of chosen(world, words)) {
    if (member.core === null) world.lines.push(`${nameOf(member.id)} is down`);
    else {
      const { role, term, vote, lastIndex, committed, persisted, peers, transferee } = member.core.status;
      const transfer = transferee === 0n ? "" : ` transferring to ${nameOf(transferee)}`;
      const marks = `last ${lastIndex} persisted ${persisted} committed ${committed}`;
      world.lines.push(
        `${nameOf(member.id)} ${role} term ${term} vote ${vote === 0n ? "none" : nameOf(vote)} ${marks}${transfer}`,
      );
      for (const { id, match, next, state, inFlight } of peers) {
        world.lines.push(`  ${nameOf(id)} ${state} match ${match} next ${next} in flight ${inFlight}`);
      }
    }
  }
};

/** `log [n1]`: prints the log base and the entries, synced or not. */
const log: Handler = ({ world }, { words }) => {
  for (const member of chosen(world, words)) {
    const { base, entries } = member.view;
    const compacted = base.index > 0 ? [`compacted to ${base.index}@${base.term}`] : [];
    const listed = [...compacted, ...entries.map((entry) => formatEntry(entry, nameOf))];
    world.lines.push(`${nameOf(member.id)} ${listed.join(", ")}`);
  }
};

export const COMMANDS: Readonly<Record<string, Handler>> = {
  nodes,
  show,
  tick,
  campaign,
  elect: electCommand,
  cut,
  hold,
  heal,
  propose,
  "read-index": readIndex,
  persist,
  deliver,
  duplicate,
  lose,
  messages,
  unreachable,
  change,
  transfer,
  compact,
  stream,
  members,
  crash,
  restart,
  status,
  log,
};

/** Parses `a b > c` (one direction) or `a b | c` (both) into directed links. */
function links(words: readonly string[]): readonly (readonly [string, string])[] {
  const at = words.findIndex((word) => word === "|" || word === ">");
  assert.ok(at > 0 && at < words.length - 1, "links have two sides");
  const pairs = words.slice(0, at).flatMap((from) => words.slice(at + 1).map((to) => [from, to] as const));
  return words[at] === "|" ? [...pairs, ...pairs.map(([from, to]) => [to, from] as const)] : pairs;
}

function chosen(world: World, words: readonly string[]): readonly TestMember[] {
  return words.length > 0 ? words.map((name) => world.member(name)) : world.members;
}

function numberOf(options: ReadonlyMap<string, string>, key: string, otherwise: number): number {
  const text = options.get(key);
  if (text === undefined) return otherwise;
  const value = Number(text);
  assert.ok(Number.isInteger(value), `${key} is a whole number: ${text}`);
  return value;
}

/** Ticks a member, without taking a Ready, until its election timeout elapses. A candidate starts a new campaign. */
function expireElectionTimer(member: TestMember): void {
  const wasFollower = member.running.status.role === "follower";
  for (let ticks = 0; ticks < 20; ticks++) {
    member.step({ kind: "tick" });
    if (wasFollower && member.running.status.role !== "follower") return;
  }
  assert.ok(!wasFollower, "the election timeout elapses");
}

function elect(world: World, name: string): void {
  const candidate = world.member(name);
  for (let attempt = 0; attempt < 5 && candidate.running.status.role !== "leader"; attempt++) {
    // After ten ticks, the minimum election timeout, no follower sticks to its old leader. One that campaigns may split
    // the vote, hence the retries.
    for (const member of world.members) {
      if (member.core === null || member === candidate) continue;
      for (let i = 0; i < 10 && member.core.status.role === "follower"; i++) member.step({ kind: "tick" });
    }
    expireElectionTimer(candidate);
    world.settle();
  }
  assert.equal(candidate.running.status.role, "leader", `${name} wins`);
}
