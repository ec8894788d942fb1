/** Decides what a generated history may contain. Each seed draws its own subset of the features, and its own rates. */
import type { Prng } from "../../../../src/base/prng.ts";
import { chance, KEYS, LEASES, SMALL_VOCABULARY, type Vocabulary } from "./random-calls.ts";

/** Each feature, with its chance in percent in a seed of average density. */
const FEATURE_CHANCES = {
  /** Puts repeat two or three values. Otherwise every value is unique. */
  "equal-values": 60,
  "empty-values": 35,
  "ignore-value": 50,
  "ignore-lease": 40,
  /** Requests that are recorded as operations, as calls, and as lists. */
  operations: 70,
  calls: 80,
  lists: 40,
  /** The requests are variants of a few, so that a rare combination of them comes up again and again. */
  repertoire: 50,
  transactions: 70,
  nesting: 50,
  "range-deletes": 50,
  /** One request deletes the last key and then puts it, which a watcher records as one event. */
  rewrites: 50,
  /** One request deletes any key with those after it, and then puts it. */
  "wide-rewrites": 20,
  /** One request puts a key and then deletes it. */
  "put-then-delete": 20,
  serializable: 40,
  leases: 55,
  expiries: 60,
  revocations: 60,
  /** Grants during the history, which may time out, or reuse the id of a lease that has ended. */
  regrants: 50,
  renewals: 40,
  timeouts: 95,
  /** Most requests that time out are writes. */
  "write-timeouts": 70,
  "late-effects": 60,
  compactions: 40,
  /** The store has had writes before the history, but none to keys that the history's requests cover. */
  "used-store": 20,
  /** The history's own keys have had writes before it. */
  "old-keys": 25,
  /** Keys from before the history have leases from before it. */
  "old-leases": 25,
  /** Reads, watches and lagging members may be at revisions from before the history. */
  "old-revisions": 30,
  /** Other clients write keys that no request of the history covers. */
  "other-clients": 12,
  /** Other clients write a key that the history's ranges and watches cover. */
  "others-in-range": 8,
  "complete-watches": 25,
  "late-watches": 35,
  "filtered-watches": 25,
  "interrupted-watches": 25,
  /** Events lack their create revision and the number of their response, as in the histories of other tools. */
  "bare-events": 15,
  /** Every key is read at the end. */
  "final-reads": 40,
  /** Calls and returns lie between the ticks of the clock, so that they rarely coincide. */
  "fine-clock": 50,
  "slow-requests": 25,
  /**
   * The header names a run, which has its ranges to itself and starts when its members have caught up. This feature
   * yields to those that contradict it.
   */
  run: 40,
  /** Under the profile `kubernetes`, the history also has requests that kube-apiserver does not send. */
  "beyond-profile": 30,
} as const;

export type Feature = keyof typeof FEATURE_CHANCES;
export const FEATURES = Object.keys(FEATURE_CHANCES) as readonly Feature[];

/** The requests that the client of a history can send. */
export type Client = Vocabulary["client"];

const UNAVAILABLE: Readonly<Record<Client, readonly Feature[]>> = {
  any: [],
  kubernetes: ["calls", "serializable", "rewrites", "revocations", "renewals", "filtered-watches"],
  robustness: [
    ...(["operations", "lists", "ignore-value", "ignore-lease", "nesting", "range-deletes", "serializable"] as const),
    ...(["rewrites", "wide-rewrites", "put-then-delete", "expiries", "renewals", "run", "bare-events"] as const),
    ...(["used-store", "old-keys", "other-clients", "others-in-range"] as const),
  ],
};

type RequestKind = "operation" | "list" | "compaction" | "revocation" | "call" | "grant" | "lease-query";

export interface Shape {
  /** Empty in a small history, which has a fixed part of what the features offer. */
  readonly features: ReadonlySet<Feature>;
  readonly vocabulary: Vocabulary;
  readonly requests: number;
  /** The requests start within this many ticks. */
  readonly ticks: number;
  readonly tickNs: number;
  /** Percentages: of the requests, those that time out; of these, those that take effect; of these, the late ones. */
  readonly timeouts: number;
  readonly applied: number;
  readonly late: number;
  /** The weight of each kind of request. */
  readonly mix: readonly (readonly [RequestKind, number])[];
  /** Whether most requests are those of `generateSessions`. */
  readonly hasSessions: boolean;
}

/** What the user of the generator fixes. The seed decides the rest. */
export interface Wishes {
  /** The least and the greatest number of requests. Default: mostly a few, and sometimes hundreds. */
  readonly size?: readonly [number, number] | undefined;
  readonly with?: readonly Feature[] | undefined;
  readonly without?: readonly Feature[] | undefined;
}

export const TICK_NS = 1e6;
/** With this tick, a lease of a few seconds can expire within a short history. */
const SLOW_TICK_NS = 250e6;

/** A history that brute force can decide. Tests pin seeds of these, so the order of the draws must stay. */
export function smallShape(prng: Prng, hasSessions: boolean, length?: number): Shape {
  const leases = LEASES.slice(0, prng.pick([0, 0, 1, 2]));
  const requests = length ?? (hasSessions ? 6 + prng.below(5) : Math.min(10, 2 + prng.below(12)));
  const ticks = requests * prng.pick([1, 2, 4]);
  const timeouts = prng.pick([0, 15, 30, 30, 55]);
  const mix: Shape["mix"] = chance(prng, 20)
    ? [["operation", 100]]
    : [
        ["operation", 35],
        ["list", 8],
        ["compaction", 7],
        [leases.length > 0 ? "revocation" : "call", 10],
        ["call", 40],
      ];
  const vocabulary = { ...SMALL_VOCABULARY, leases };
  return {
    features: new Set(),
    vocabulary,
    requests,
    ticks,
    tickNs: TICK_NS,
    timeouts,
    applied: 70,
    late: 40,
    mix,
    hasSessions,
  };
}

export function drawShape(prng: Prng, wanted: Client, wishes: Wishes): Shape {
  const [least, most] = wishes.size ?? drawSizes(prng);
  const requests = least + prng.below(most - least + 1);
  const density = prng.pick([0.6, 1, 1, 1.3]);
  const features = new Set(FEATURES.filter((feature) => chance(prng, FEATURE_CHANCES[feature] * density)));
  for (const feature of wishes.with ?? []) features.add(feature);
  for (const feature of wishes.without ?? []) features.delete(feature);
  const client = wanted === "kubernetes" && features.has("beyond-profile") ? "any" : wanted;
  for (const feature of UNAVAILABLE[client]) features.delete(feature);
  if (!features.has("operations") && !features.has("calls"))
    features.add(client === "kubernetes" ? "operations" : "calls");
  const mayLag = features.has("old-revisions") && features.has("used-store") && !features.has("other-clients");
  if (features.has("old-keys") || features.has("others-in-range") || mayLag) features.delete("run");
  if (!features.has("old-keys")) features.delete("old-leases");
  if (!features.has("leases"))
    for (const feature of ["expiries", "revocations", "regrants", "renewals", "old-leases"] as const)
      features.delete(feature);
  const rate = (feature: Feature, ...rates: number[]): number => {
    const drawn = prng.pick(rates);
    return features.has(feature) ? drawn : 0;
  };
  const mix: Shape["mix"] = [
    ["operation", rate("operations", 20, 50, 80)],
    ["call", rate("calls", 20, 50, 80)],
    ["list", rate("lists", 3, 10)],
    ["compaction", rate("compactions", 2, 8)],
    ["revocation", rate("revocations", 2, 8)],
    ["grant", rate("regrants", 4, 12)],
    ["lease-query", rate("renewals", 4, 12)],
  ];
  const keys = prng.pick([1, 1, 2, 2, 2, 3, 3, 4, 8]);
  const values = ["1", "2", "3"].slice(0, prng.pick([1, 2, 2, 3]));
  const vocabulary: Vocabulary = {
    client,
    // The key of other clients in range must sort before the last key, which a rewrite deletes with all after it.
    keys: keys === 1 ? KEYS.slice(1, 2) : [..."abcdefgh".slice(0, keys)],
    leases: LEASES.slice(0, rate("leases", 1, 2)),
    values: features.has("equal-values") ? values : null,
    emptyValues: rate("empty-values", 15, 50),
    ignoreValue: rate("ignore-value", 10, 40),
    ignoreLease: rate("ignore-lease", 10, 35),
    transactions: rate("transactions", 10, 30, 70),
    nesting: rate("nesting", 15, 30),
    rangeDeletes: rate("range-deletes", 25, 60),
    serializable: rate("serializable", 100),
    rewrites: rate("rewrites", 50, 90),
    transactionRewrites: rate("rewrites", 20, 60),
    wideRewrites: rate("wide-rewrites", 20, 60),
    putThenDelete: rate("put-then-delete", 20, 60),
    deletes: prng.pick([5, 30, 30, 50]),
    leased: prng.pick([25, 50, 75]),
    operations: prng.pick([
      SMALL_VOCABULARY.operations,
      ["get", "put", "put"],
      ["get", "put", "put", "delete", "delete"],
    ]),
    conditions: prng.pick([0, 0, 35, 70]),
    forms: features.has("rewrites") ? prng.pick([35, 70]) : prng.pick([0, 0, 20]),
    recentRevisions: 50,
    rangeOptions: prng.pick([0, 0, 30, 100]),
    reads: prng.pick([15, 40, 40, 60]),
  };
  return {
    features,
    vocabulary,
    requests,
    ticks: requests * prng.pick([1, 2, 4, 10]),
    tickNs: features.has("expiries") ? SLOW_TICK_NS : TICK_NS,
    timeouts: rate("timeouts", 3, 15, 30, 30, 50, 50, 70),
    applied: prng.pick([40, 70, 70, 95]),
    late: rate("late-effects", 15, 40, 80),
    mix: mix.filter(([, weight]) => weight > 0),
    hasSessions: false,
  };
}

/** Three histories in a hundred have more than 100 requests. */
function drawSizes(prng: Prng): readonly [number, number] {
  const roll = prng.below(100);
  if (roll < 55) return [3, 12];
  if (roll < 90) return [13, 30];
  if (roll < 97) return [31, 100];
  return roll < 99 ? [101, 250] : [251, 600];
}
