/**
 * Draws the script of an execution: when each request starts, takes effect and ends, what its client learns, and what
 * happens beside the requests. Any part of a script is a script too, so a shrunk one still gives a correct history.
 */
import type { Prng } from "../../../../src/base/prng.ts";
import type { Call } from "../../../../src/harness/model/calls.ts";
import type { WatchSelection } from "../../../../src/harness/model/history.ts";
import { boundsOf, chance } from "./random-calls.ts";
import type { Shape } from "./shape.ts";

export const MEMBERS = ["n1", "n2"] as const;
export type Member = (typeof MEMBERS)[number];

/** The first leases are granted before this tick, and the other requests start from it. */
export const LOAD_START_TICKS = 2;

/** `applied` and `lost` are timeouts, with and without an effect. */
export type Fate = "served" | "rejected" | "applied" | "lost";

export interface Envelope {
  readonly client: number;
  readonly member: Member;
  readonly startNs: number;
  readonly endNs: number;
}

export interface WatchPlan {
  readonly watcher: number;
  readonly member: Member;
  readonly wantsPrevious: boolean;
  readonly selects: WatchSelection;
  /** Whether the first watch starts with the history. Otherwise it starts at any revision. */
  readonly isFromStart: boolean;
  /** Whether a watch that may start anywhere starts at the latest delete, so that it misses the put before it. */
  readonly prefersDeletes: boolean;
  /** Whether watches end and reopen, and whether the next one then continues where the last one ended. */
  readonly breaks: boolean;
  readonly resumes: boolean;
}

type Action =
  /** Without `call`, the request is drawn when it takes effect, so that it can aim at the store's state. */
  | { readonly kind: "request"; readonly envelope: Envelope; readonly fate: Fate; readonly call?: Call }
  /** A turn opens a watch, ends it, or delivers what its member has applied. Before the last, the member catches up. */
  | { readonly kind: "turn"; readonly plan: WatchPlan; readonly isLast?: boolean }
  /** Ends one lease whose TTL has passed. */
  | { readonly kind: "expiry" }
  /** A put or a delete that the history does not record. */
  | { readonly kind: "outside-write"; readonly key: string; readonly leases: readonly string[] }
  | { readonly kind: "outside-compaction" }
  | { readonly kind: "first-grant"; readonly lease: string; readonly isRecorded: boolean };

export type Step = Action & {
  /** When the step takes effect. The steps before the history have -1. */
  readonly atNs: number;
  /**
   * The step's own random streams, so that removing another step does not change its choices. Steps with the same
   * `requestSeed` send the same request, apart from unique values and what aims at the store's state.
   */
  readonly own?: { readonly seed: number; readonly requestSeed: number; readonly id: number };
};

export interface Script {
  readonly shape: Shape;
  /** In the order in which they take effect. */
  readonly steps: readonly Step[];
}

export const BEFORE_HISTORY_NS = -1;
/** No request of a history covers the first key. Its ranges and watches may cover the second. */
const KEY_OUT_OF_RANGE = "0";
const KEY_IN_RANGE = "a0";

/** The script of a small history, whose steps share one random stream. Tests pin seeds, so the draws must stay. */
export function smallScript(prng: Prng, shape: Shape): Script {
  const steps = Array.from({ length: shape.requests }, () => drawRequest(prng, shape));
  const watchers = prng.pick(shape.hasSessions ? [1, 2] : [0, 0, 1, 1, 2]);
  for (let watcher = watchers - 1; watcher >= 0; watcher--) {
    const plan = { ...drawWatch(prng, shape, watcher), breaks: shape.hasSessions };
    const times = [chance(prng, 70) ? 0 : ticks(prng, shape, shape.ticks)];
    times.push(...turnTimes(prng, shape, (shape.hasSessions ? 4 : 1) + prng.below(5)));
    for (const atNs of shape.hasSessions ? new Set(times) : times) steps.push({ kind: "turn", plan, atNs });
  }
  const grants = shape.vocabulary.leases.map(
    (lease): Step => ({ kind: "first-grant", lease, isRecorded: true, atNs: BEFORE_HISTORY_NS }),
  );
  return { shape, steps: [...grants, ...inOrder(prng, steps)] };
}

export function drawScript(prng: Prng, shape: Shape): Script {
  const { features, requests, vocabulary, tickNs } = shape;
  const steps = Array.from({ length: requests }, () => drawRequest(prng, shape));
  const sometimes = (action: Action): void => {
    for (const atNs of turnTimes(prng, shape, 1 + prng.below(1 + (requests >> 1)))) steps.push({ ...action, atNs });
  };
  if (features.has("expiries")) sometimes({ kind: "expiry" });
  if (features.has("other-clients")) sometimes({ kind: "outside-write", key: KEY_OUT_OF_RANGE, leases: [] });
  if (features.has("others-in-range")) sometimes({ kind: "outside-write", key: KEY_IN_RANGE, leases: [] });
  // Some writes of unknown outcome take effect even after the final reads.
  const quietNs = (LOAD_START_TICKS + shape.ticks + 6) * tickNs;
  for (const key of features.has("final-reads") ? vocabulary.keys : []) {
    const startNs = quietNs + ticks(prng, shape, 3);
    const envelope = { client: 0, member: MEMBERS[0], startNs, endNs: startNs + tickNs };
    steps.push({ kind: "request", envelope, fate: "served", call: { kind: "range", key }, atNs: startNs });
  }
  steps.push(...drawTurns(prng, shape, quietNs + 3 * tickNs));
  const all = [...drawPast(prng, shape), ...inOrder(prng, steps)];
  const repertoire = Array.from({ length: features.has("repertoire") ? 4 + prng.below(6) : 0 }, () => prng.uint32());
  const withSeeds = (step: Step, id: number): Step => {
    const requestSeed = step.kind === "request" && repertoire.length > 0 ? prng.pick(repertoire) : prng.uint32();
    return { ...step, own: { seed: prng.uint32(), requestSeed, id } };
  };
  const seeded = all.map(withSeeds);
  // Some users read the whole store first, as the manual advises. A run reads only its own ranges.
  if (features.has("old-keys") && chance(prng, 30)) {
    const call = { kind: "range", key: "\0", rangeEnd: "\0", keysOnly: chance(prng, 30) } as const;
    const envelope = { client: 0, member: MEMBERS[0], startNs: 0, endNs: tickNs };
    const first = seeded.findIndex(({ atNs }) => atNs !== BEFORE_HISTORY_NS);
    seeded.splice(first, 0, withSeeds({ kind: "request", envelope, fate: "served", call, atNs: 0 }, seeded.length));
  }
  return { shape, steps: seeded };
}

/** What the store has been through when the history starts. */
function drawPast(prng: Prng, { features, vocabulary }: Shape): Step[] {
  const actions: Action[] = [];
  const old = features.has("old-leases") ? vocabulary.leases.slice(0, 1) : [];
  for (const lease of old) actions.push({ kind: "first-grant", lease, isRecorded: false });
  const keys = [
    ...(features.has("used-store") ? [KEY_OUT_OF_RANGE] : []),
    ...(features.has("old-keys") ? vocabulary.keys : []),
  ];
  for (let left = keys.length === 0 ? 0 : 1 + prng.below(3 * keys.length); left > 0; left--) {
    const key = prng.pick(keys);
    actions.push({ kind: "outside-write", key, leases: key === KEY_OUT_OF_RANGE ? [] : old });
    if (features.has("compactions") && chance(prng, 15)) actions.push({ kind: "outside-compaction" });
  }
  for (const lease of vocabulary.leases.slice(old.length))
    if (!features.has("regrants") || chance(prng, 60)) actions.push({ kind: "first-grant", lease, isRecorded: true });
  return actions.map((action) => ({ ...action, atNs: BEFORE_HISTORY_NS }));
}

function drawRequest(prng: Prng, shape: Shape): Step {
  const { features, tickNs } = shape;
  const longest = features.has("slow-requests") && chance(prng, 15) ? 20 : 3;
  let startNs = LOAD_START_TICKS * tickNs + ticks(prng, shape, shape.ticks);
  const servedNs = startNs + ticks(prng, shape, longest);
  let endNs = servedNs + ticks(prng, shape, longest);
  const client = prng.below(3);
  const member = chance(prng, 85) ? MEMBERS[client % MEMBERS.length]! : prng.pick(MEMBERS);
  const timeout = chance(prng, shape.applied) ? "applied" : "lost";
  const fate = chance(prng, shape.timeouts) ? timeout : chance(prng, 5) ? "rejected" : "served";
  const atNs = fate === "applied" && chance(prng, shape.late) ? endNs + ticks(prng, shape, shape.ticks) : servedNs;
  if (features.has("fine-clock")) {
    startNs -= prng.below(tickNs / 2);
    endNs += prng.below(tickNs / 2);
  }
  return { kind: "request", envelope: { client, member, startNs, endNs }, fate, atNs };
}

function drawWatch(prng: Prng, { vocabulary }: Shape, watcher: number): WatchPlan {
  const { starts, end } = boundsOf(vocabulary.keys);
  const member = prng.pick(MEMBERS);
  const wantsPrevious = chance(prng, 50) || vocabulary.client === "kubernetes";
  const from = prng.pick(starts);
  const to = prng.pick([null, null, end, ...vocabulary.keys.slice(2).filter((key) => key > from)]);
  const kinds = prng.pick(["all", "all", "all", "puts", "deletes"] as const);
  const selects = { from, to, kinds };
  return {
    watcher,
    member,
    wantsPrevious,
    selects,
    isFromStart: false,
    breaks: false,
    resumes: false,
    prefersDeletes: false,
  };
}

/** One watcher for each feature of watches. All but the complete one may also have the other features. */
function drawTurns(prng: Prng, shape: Shape, lastNs: number): Step[] {
  const { features, vocabulary } = shape;
  const manners = ["complete-watches", "late-watches", "filtered-watches", "interrupted-watches"] as const;
  return manners
    .filter((manner) => features.has(manner))
    .flatMap((manner, watcher): Step[] => {
      const is = (other: typeof manner): boolean =>
        manner === other || (manner !== "complete-watches" && features.has(other) && chance(prng, 30));
      const drawn = drawWatch(prng, shape, watcher);
      const key = prng.pick(vocabulary.keys);
      // A robustness report has only watches of a prefix or of one key.
      const isOneKey = vocabulary.client === "robustness" || chance(prng, 25);
      const kinds =
        vocabulary.client === "robustness" ? "all" : prng.pick(["all", "puts", "deletes", "deletes"] as const);
      const filter = { ...(isOneKey ? { from: key, to: `${key}\0` } : drawn.selects), kinds };
      const plan: WatchPlan = {
        ...drawn,
        selects: is("filtered-watches") ? filter : { from: "a", to: null, kinds: "all" },
        isFromStart: !is("late-watches"),
        breaks: is("interrupted-watches"),
        resumes: chance(prng, 60),
        prefersDeletes: chance(prng, 50),
      };
      const times = turnTimes(prng, shape, (plan.breaks ? 4 : 2) + prng.below(2 + (shape.requests >> 1)));
      // Only time separates one watch of a watcher from the next.
      const turns = [...new Set(plan.isFromStart ? [0, ...times] : times.filter((atNs) => atNs >= times[0]!))];
      const last = manner === "complete-watches" || chance(prng, 50) ? [lastNs] : [];
      return [...turns, ...last].map((atNs) => ({ kind: "turn", plan, atNs, isLast: atNs === lastNs }));
    });
}

function turnTimes(prng: Prng, shape: Shape, count: number): number[] {
  return Array.from({ length: count }, () => LOAD_START_TICKS * shape.tickNs + ticks(prng, shape, shape.ticks + 6));
}

function ticks(prng: Prng, { tickNs }: Shape, bound: number): number {
  return prng.below(bound) * tickNs;
}

/** The fraction of a nanosecond orders simultaneous steps at random. */
function inOrder(prng: Prng, steps: readonly Step[]): Step[] {
  const ordered = steps.map((step) => ({ order: step.atNs + prng.float(), step }));
  return ordered.sort((a, b) => a.order - b.order).map(({ step }) => step);
}
