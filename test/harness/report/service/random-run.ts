/** Draws a run of a simulated Raft cluster under some kinds of fault, and evaluates it as a real one. */
import { Prng } from "../../../../src/base/prng.ts";
import { sideStalenessIn, staleness, stalenessIn } from "../../../../src/harness/checks/staleness.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../../src/harness/history/watch-events.ts";
import { Periods } from "../../../../src/harness/metrics/periods.ts";
import { samplesOf } from "../../../../src/harness/metrics/samples.ts";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { verdictOf } from "../../reproduce/failures.ts";
import { EFFECTS, type Effect } from "./effects.ts";

const MS = 1e6;
export const SECOND = 1e9;
const TICK_NS = 50 * MS;
const ELECTION_TICKS = 20;
/** The watchers and the last requests have this long after the load. */
const SETTLE_NS = 6 * SECOND;
const MIX = { "get-linearizable": 4, "get-serializable": 4, put: 3, delete: 1 };

/** One occurrence of a fault, with times in seconds. With `flaps`, it is in effect every other time of that length. */
export interface TimedEffect extends Effect {
  readonly name: string;
  readonly from: number;
  readonly to: number;
  readonly flaps?: number;
  /** Set for what the store does without a fault, of which the run has no events. */
  readonly isUnrecorded?: true;
  /** With `isUnrecorded`: how the members in `down` exit. The run has the events of their processes. */
  readonly exit?: "crashed" | "killed";
}

export interface Scenario {
  readonly faults: readonly TimedEffect[];
  /** Default: 3 members, of which n1 leads. */
  readonly members?: number;
  /** The members that get requests, and those that have a watcher. Default: all. */
  readonly asked?: readonly string[];
  readonly watched?: readonly string[];
  readonly mix?: Readonly<Record<string, number>>;
  readonly ratePerSecond?: number;
  readonly deadlineSeconds?: number;
  readonly seconds?: number;
  readonly seed?: number;
}

function namesOf(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `n${i + 1}`);
}

/** The faults overlap: they end together, one lies within the other, or each has some time alone. */
export function drawScenario(kinds: readonly { name: string; flaps?: true }[], seed: number): Scenario {
  const prng = new Prng(seed);
  const members = namesOf(prng.pick([3, 3, 5]));
  const shuffled = (): string[] =>
    members
      .map((member) => ({ member, key: prng.float() }))
      .sort((a, b) => a.key - b.key)
      .map(({ member }) => member);
  const occurrences = [
    [[2, 8]],
    [[2, 8]],
    [[2, 2.6]],
    [
      [1, 3],
      [4, 6],
      [7, 9],
    ],
  ];
  const overlapping = [
    [[2.02, 8.3]],
    [[4, 6]],
    [[5, 10]],
    [[0, 12]],
    [
      [3, 4],
      [6, 7],
    ],
  ];
  const faults = kinds.flatMap(({ name, flaps }, i) => {
    const manner = flaps && prng.below(3) === 0 ? { flaps: prng.pick([0.3, 1.5]) } : {};
    const times = prng.pick(i === 0 ? occurrences : overlapping);
    return times.map(([from, to]) => ({
      name: `${name}${i}`,
      from,
      to,
      ...manner,
      ...EFFECTS[name](shuffled(), prng),
    }));
  });
  return {
    faults,
    members: members.length,
    asked: prng.pick([undefined, undefined, shuffled().slice(1), shuffled().slice(0, 1)]),
    watched: prng.pick([members, members, []]),
    mix: prng.pick([MIX, MIX, { put: 1 }, { "get-serializable": 3, put: 1 }]),
    ratePerSecond: prng.pick([8, 40, 100]),
    deadlineSeconds: prng.pick([0.5, 2, 5]),
    seed,
  };
}

/** What each member can do in one tick. */
interface State {
  readonly isIn: boolean;
  readonly isDown: boolean;
  readonly isLearner: boolean;
  /** Whether it answers its clients, hears from a leader, and gets its proposals committed. */
  readonly answers: boolean;
  readonly follows: boolean;
  readonly commits: boolean;
  readonly refusesPuts: boolean;
  readonly clientNs: number;
  readonly peerNs: number;
}

function statesOf(initial: readonly string[], faults: readonly TimedEffect[], ticks: number): Map<string, State>[] {
  const joining = faults
    .filter(({ joins }) => joins)
    .map((fault, i) => ({ ...fault, member: `n${initial.length + i + 1}` }));
  const all = [...initial, ...joining.map(({ member }) => member)];
  let leader: string | undefined = initial[0];
  let leaderless = 0;
  return Array.from({ length: ticks }, (_, tick) => {
    const at = (tick * TICK_NS) / SECOND;
    const active = faults.filter(
      ({ from, to, flaps }) => at >= from && at < to && (flaps === undefined || (at - from) % (2 * flaps) < flaps),
    );
    const has = (field: string, member: string): boolean => active.some((fault) => fault[field]?.includes(member));
    const joined = (member: string) => joining.find((fault) => fault.member === member);
    const isIn = (member: string): boolean =>
      at >= (joined(member)?.from ?? 0) && !faults.some(({ leaves, from }) => leaves === member && at >= from + 0.25);
    const isLearner = (member: string): boolean => at < ((joined(member)?.from ?? 0) + (joined(member)?.to ?? 0)) / 2;
    const isDown = (member: string): boolean =>
      !isIn(member) ||
      has("down", member) ||
      active.some(
        ({ inTurn, from, to }) => inTurn?.[Math.floor((inTurn.length * (at - from)) / (to - from))] === member,
      );
    const runs = (member: string): boolean => !isDown(member) && !has("frozen", member);
    const reaches = (a: string, b: string): boolean =>
      runs(a) && runs(b) && !active.some(({ cuts }) => cuts?.some(([from, to]) => from === a && to === b));
    const voters = all.filter((member) => isIn(member) && !isLearner(member));
    const canLead = (member: string): boolean =>
      voters.includes(member) &&
      2 * voters.filter((peer) => reaches(member, peer) && reaches(peer, member)).length > voters.length;
    if (leader !== undefined && (!canLead(leader) || active.some(({ deposes, from }) => deposes && at - from < 0.05)))
      [leader, leaderless] = [undefined, 0];
    if (leader === undefined && leaderless++ >= ELECTION_TICKS) leader = voters.findLast(canLead);
    const delayNs = (field: string, members: readonly unknown[]): number =>
      MS *
      active.reduce((ms, fault) => ms + (fault[field]?.some((one) => members.includes(one)) ? fault.delayMs : 0), 0);
    const stateOf = (member: string): State => ({
      isIn: isIn(member),
      isDown: isDown(member),
      isLearner: isLearner(member),
      answers: runs(member) && !has("withoutClients", member),
      follows: leader !== undefined && reaches(leader, member),
      commits: leader !== undefined && reaches(leader, member) && reaches(member, leader),
      refusesPuts: active.some(({ refusesPuts }) => refusesPuts),
      clientNs: delayNs("slowClients", [member]),
      peerNs: delayNs("slowPeers", [member, leader]),
    });
    return new Map(all.map((member) => [member, stateOf(member)]));
  });
}

function processEventsOf({ down, exit, from, to }: TimedEffect, endNs: number) {
  const [downNs, upNs, crashed] = [from * SECOND, to * SECOND, exit === "crashed"];
  const signal = crashed ? "SIGABRT" : "SIGKILL";
  return down.flatMap((member) => [
    { atNs: downNs, kind: "member-exited", member, code: null, signal, planned: false, crashed },
    ...(upNs < endNs ? [{ atNs: upNs, kind: "member-started", member, pid: 1, downSinceNs: downNs }] : []),
  ]);
}

function eventsOf(initial: readonly string[], faults: readonly TimedEffect[], endNs: number) {
  const at = (seconds: number): number => Math.round(seconds * SECOND);
  const joining = faults.filter(({ joins }) => joins);
  return [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    ...faults.flatMap((effect) => {
      if (effect.isUnrecorded) return effect.exit === undefined ? [] : processEventsOf(effect, endNs);
      const { name: fault, members, from, to, cuts, leaves } = effect;
      const receivers = Object.fromEntries(
        [...Map.groupBy(cuts ?? [], ([sender]) => sender)].map(([sender, links]) => [
          sender,
          links.map(([, end]) => end),
        ]),
      );
      const consequence = cuts === undefined ? {} : { links: { effect: "cut", receivers } };
      const member = `n${initial.length + joining.indexOf(effect) + 1}`;
      const joins = [
        { atNs: at(from) + 1, kind: "member-added", member, isLearner: true },
        { atNs: at((from + to) / 2), kind: "member-promoted", member },
      ];
      return [
        {
          atNs: at(from),
          kind: "fault-injected",
          fault,
          members,
          description: "",
          consequence,
          placedNs: at(from + 0.05),
        },
        ...(effect.joins ? joins : []),
        ...(leaves === undefined ? [] : [{ atNs: at(from + 0.25), kind: "member-removed", member: leaves }]),
        { atNs: at(to + 0.01), kind: "fault-healed", fault, sinceNs: at(to) },
      ];
    }),
    { atNs: endNs, kind: "phase-ended", phase: "steady" },
  ].sort((a, b) => a.atNs - b.atNs);
}

/** The plain records of the scenario's history. */
function historyOf(initial: readonly string[], scenario: Scenario, endNs: number) {
  const { faults, asked, watched = initial, mix = MIX, ratePerSecond = 100, deadlineSeconds = 2, seed = 1 } = scenario;
  const prng = new Prng(seed);
  const states = statesOf(initial, faults, (endNs + SETTLE_NS) / TICK_NS);
  const stateAt = (member: string, ns: number): State | undefined => states[Math.floor(ns / TICK_NS)]?.get(member);
  const whenNs = (member: string, fromNs: number, holds: (state: State) => boolean): number => {
    for (let ns = fromNs; stateAt(member, ns); ns = (Math.floor(ns / TICK_NS) + 1) * TICK_NS)
      if (holds(stateAt(member, ns))) return ns;
    return Infinity;
  };
  const classes = Object.entries(mix).flatMap(([name, weight]) => Array(weight).fill(name));
  const sent = [];
  for (let startNs = MS; startNs < endNs; startNs += 1 + Math.round(prng.exponential(SECOND / ratePerSecond))) {
    const present = [...states[Math.floor(startNs / TICK_NS)]].flatMap(([member, { isIn }]) => (isIn ? member : []));
    const member = prng.pick(asked ?? (present.length > 0 ? present : initial));
    const name = prng.pick(classes);
    const isLocal = name === "get-serializable";
    const { isDown, isLearner, refusesPuts, clientNs, peerNs } = stateAt(member, startNs);
    const takenNs = whenNs(member, startNs, ({ answers, commits }) => answers && (isLocal || commits));
    const endNs = takenNs + clientNs + (isLocal ? 0 : 2 * MS + peerNs) + Math.round((0.3 + prng.float() / 2) * MS);
    const isRefused = isDown || (isLearner && !isLocal) || (refusesPuts && name === "put");
    sent.push({
      name,
      member,
      startNs,
      takenNs,
      endNs,
      isRefused,
      isOk: !isRefused && endNs - startNs <= deadlineSeconds * SECOND,
    });
  }
  const log = sent.filter(({ name, isOk }) => isOk && !name.startsWith("get")).sort((a, b) => a.takenNs - b.takenNs);
  const revisionAt = (ns: number): number => 2 + log.findLastIndex(({ takenNs }) => takenNs <= ns);
  const knownNs = (member: string, ns: number): number =>
    Math.min(
      ns,
      TICK_NS * (1 + states.slice(0, 1 + Math.floor(ns / TICK_NS)).findLastIndex((all) => all.get(member).follows)),
    );
  const operations = sent.map((one, id) => {
    const { name, member, startNs, takenNs } = one;
    const kind = name.startsWith("get") ? "get" : name;
    const request = { kind, key: "k", serializable: name === "get-serializable", value: String(id) };
    const base = { type: "operation", id, client: 0, member, phase: "steady", intendedNs: startNs, startNs, request };
    if (one.isRefused) return { ...base, endNs: startNs + MS, outcome: { kind: "failed", reason: "refused" } };
    if (!one.isOk)
      return {
        ...base,
        endNs: startNs + deadlineSeconds * SECOND,
        outcome: { kind: "unknown", reason: DEADLINE_REASON },
      };
    const revision =
      kind === "get" ? revisionAt(request.serializable ? knownNs(member, takenNs) : takenNs) : log.indexOf(one) + 2;
    return { ...base, endNs: one.endNs, outcome: { kind: "ok", response: { kind, revision, kv: null, deleted: 1 } } };
  });
  const watchEvents = watched.flatMap((member, watcher) => {
    let atNs = 0;
    return log.flatMap((write, i) => {
      const sentNs = whenNs(member, write.takenNs, ({ answers, follows }) => answers && follows);
      if (sentNs === Infinity) return [];
      atNs = Math.max(atNs, sentNs + 3 * MS + stateAt(member, sentNs).clientNs + stateAt(member, sentNs).peerNs);
      const value = write.name === "put" ? String(sent.indexOf(write)) : "";
      return { type: "event", watcher, member, atNs, kind: write.name, key: "k", value, revision: i + 2, version: 1 };
    });
  });
  const watchers = watched.map((member, watcher) => ({ watcher, member, atNs: 0, what: "opened", revision: 2 }));
  return { operations, watchEvents: watchEvents.sort((a, b) => a.atNs - b.atNs), watchers };
}

export function runOf(scenario: Scenario) {
  const { members: count = 3, seconds = 12, mix = MIX, ratePerSecond = 100 } = scenario;
  const [members, endNs] = [namesOf(count), seconds * SECOND];
  const loop = { kind: "open", ratePerSecond, arrivals: "poisson" };
  const phases = [{ name: "steady", loop, durationMs: seconds * 1000, mix, measured: true }];
  const events = eventsOf(members, scenario.faults, endNs);
  const history = { ...historyOf(members, scenario, endNs), events, header: { members } };
  const operations = Operations.of(history.operations);
  const durationNs = endNs + SETTLE_NS;
  const { watchers } = history;
  const settings = { phases, members, placesOf: (member) => [member], watcherCount: watchers.length };
  const facts = {
    run: "r",
    command: "faultline run p",
    environment: { target: "ts", proxy: "embedded" },
    unsent: 0,
    cpu: [],
  };
  const input = { ...settings, ...facts, events, durationNs, watchers };
  const samples = samplesOf(input, operations, WatchEvents.of(history.watchEvents, operations.texts));
  const { intervals } = new Periods(phases, events, durationNs, members);
  const lags = staleness(operations);
  const verdict = {
    ...verdictOf({}),
    stretchStaleness: stalenessIn(lags, intervals),
    sideStaleness: sideStalenessIn(lags, intervals),
  };
  return { plan: { phases }, history, events, samples, verdict };
}
