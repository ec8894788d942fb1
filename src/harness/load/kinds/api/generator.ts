/** Generates the random requests of the `api` workload. */
import type { Prng } from "../../../../base/prng.ts";
import {
  type Call,
  type DeleteCall,
  INT64_MAX,
  type KeyRange,
  type PutCall,
  type RangeCall,
  type TxnCall,
  type TxnCompare,
} from "../../../model/calls.ts";
import { type ApiMix, hasStep, STEP_KINDS, type StepKind } from "./plan.ts";
import type { ApiSpace } from "./space.ts";
import type { WatchSpec } from "./watch-stream.ts";

/** The kinds of step that are one KV request. */
type CallKind = Exclude<StepKind, "append" | "transfer" | "watch" | "watch-past" | "watch-progress">;

/** The probability that a request also uses an enabled feature other than that of its step. */
const FEATURE_SHARE = 0.2;
const DEAD_LEASE_SHARE = 0.15;
/** The depth of a `nested-txn`, and the most operations in a branch. Both stay far below etcd's `--max-txn-ops`. */
const DEPTH_MAX = 3;
const BRANCH_MAX = 3;
const DELETED_KEYS_MAX = 4;
/** How far back most historical reads and all watches from the past start, in revisions. */
const RECENT_REVISIONS = 30;
const WATCHED_REVISIONS = 200;
const FAR_FUTURE_REVISIONS = 1_000_000_000;
/** With `edgeValues`, the probability that a number or a range is one. */
const EDGE_SHARE = 0.15;
/** Only queries have a limit, and it shows only in those that find several keys. */
const EDGE_LIMIT_SHARE = 0.4;
const EDGE_NUMBERS = [0, -1, INT64_MAX];
const FILTERS = ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"] as const;

/** The keys, by index, that one branch of an outermost transaction may put and delete. */
type Claims = Map<number, "put" | "delete">;

/**
 * Every request is valid and stays inside the workload's prefix. No branch puts a key twice, or puts and deletes it.
 * Only requests that are not proposed read the past: in others, a compaction makes old releases of Go etcd diverge
 * (etcd issue 18667), which the operation `look-back` tests.
 */
export class Generator {
  readonly #mix: ApiMix;
  readonly #space: ApiSpace;
  readonly #prng: Prng;
  readonly #hasEdgeValues: boolean;
  readonly #totalWeight: number;

  constructor(mix: ApiMix, space: ApiSpace, prng: Prng, hasEdgeValues = false) {
    this.#hasEdgeValues = hasEdgeValues;
    this.#mix = mix;
    this.#space = space;
    this.#prng = prng;
    this.#totalWeight = STEP_KINDS.reduce((sum, kind) => sum + (mix[kind] ?? 0), 0);
  }

  step(): StepKind {
    let left = this.#prng.float() * this.#totalWeight;
    for (const kind of STEP_KINDS) {
      left -= this.#mix[kind] ?? 0;
      if (left < 0) return kind;
    }
    return STEP_KINDS.findLast((kind) => hasStep(this.#mix, kind)) as StepKind;
  }

  call(kind: CallKind): Call {
    switch (kind) {
      case "put":
      case "ignore":
      case "lease":
        return this.#put(this.#index(), kind);
      case "delete":
      case "delete-range":
        return this.#delete(new Map(), kind) as DeleteCall;
      case "prev-kv": {
        const deletion = this.#chance(0.3) ? this.#delete(new Map(), kind) : null;
        return deletion ?? this.#put(this.#index(), kind);
      }
      case "txn":
        return this.#txn(1, null);
      case "nested-txn":
        return this.#txn(2 + this.#prng.below(DEPTH_MAX - 1), null);
      default:
        return this.#uses("txn") ? this.#readOnlyTxn(kind) : this.#read(kind, EDGE_NUMBERS);
    }
  }

  watch(kind: "watch" | "watch-past"): WatchSpec {
    const { firstRevision, newestRevision } = this.#space;
    const past = Math.max(firstRevision + 1, newestRevision - this.#prng.below(WATCHED_REVISIONS));
    return {
      ...this.#readRange(),
      kinds: this.#prng.pick(["all", "all", "puts", "deletes"]),
      prevKv: this.#uses("prev-kv", undefined, 0.5),
      startRevision: kind === "watch" ? 0 : past,
    };
  }

  #put(index: number, step?: StepKind): PutCall {
    const key = this.#space.keys[index] as string;
    // These flags fail a whole transaction on a missing key, so they are added only if the key seems to exist.
    const isIgnoring = step === "ignore" || (this.#space.seen(key) !== null && this.#uses("ignore"));
    const ignored = isIgnoring ? this.#prng.pick(step === "lease" ? ["value"] : ["value", "lease", "both"]) : null;
    const [ignoreValue, ignoreLease] = [
      ignored === "value" || ignored === "both",
      ignored === "lease" || ignored === "both",
    ];
    const lease = !ignoreLease && this.#uses("lease", step) ? this.#lease() : undefined;
    return {
      kind: "put",
      key,
      value: ignoreValue ? "" : this.#space.newValue(),
      ...(lease === undefined ? {} : { lease }),
      ...(this.#uses("prev-kv", step) ? { prevKv: true } : {}),
      ...(ignoreValue ? { ignoreValue } : {}),
      ...(ignoreLease ? { ignoreLease } : {}),
    };
  }

  /** Null if the mix has no deletes, or if the chosen key is put in the same branch. */
  #delete(claims: Claims, step?: StepKind): DeleteCall | null {
    const { keys } = this.#space;
    const first = this.#index();
    if (claims.get(first) === "put" || !hasStep(this.#mix, "delete", "delete-range")) return null;
    const isRange = step !== "delete" && (this.#uses("delete-range", step, 0.4) || !hasStep(this.#mix, "delete"));
    const limit = Math.min(keys.length, first + (isRange ? 2 + this.#prng.below(DELETED_KEYS_MAX - 1) : 1));
    let end = first;
    while (end < limit && claims.get(end) !== "put") claims.set(end++, "delete");
    return {
      kind: "delete",
      ...(isRange ? this.#orEmpty(this.#space.span(first, end)) : { key: keys[first] as string }),
      ...(this.#uses("prev-kv", step) ? { prevKv: true } : {}),
    };
  }

  /** A range outside any write: it may be serializable or historical. */
  #read(step: StepKind, edgeRevisions: readonly number[]): RangeCall {
    return {
      ...this.#range(step),
      ...(this.#uses("historical", step) ? { revision: this.#orEdge(this.#pastRevision(), edgeRevisions) } : {}),
      ...(this.#uses("serializable", step) ? { serializable: true } : {}),
    };
  }

  #range(step?: StepKind): RangeCall {
    if (!this.#uses("query", step)) return { kind: "range", ...this.#orEmpty(this.#readRange()) };
    const prng = this.#prng;
    const sortTarget = prng.pick([undefined, "key", "version", "create", "mod", "value"] as const);
    const sortOrder = prng.pick([undefined, "ascend", "descend"] as const);
    // With a target but no order, etcd applies a limit before it sorts, which its API does not specify.
    const mayLimit = sortOrder !== undefined || (sortTarget ?? "key") === "key";
    const filter = (name: string, field: "modRevision" | "createRevision"): object =>
      this.#chance(0.15) ? { [name]: Math.max(1, this.#near(this.#space.seen(this.#key())?.[field] ?? 1)) } : {};
    return {
      kind: "range",
      ...this.#orEmpty(this.#chance(0.3) ? this.#space.whole : this.#span()),
      ...(mayLimit && this.#chance(0.5) ? { limit: 1 + prng.below(5) } : {}),
      ...(sortOrder === undefined ? {} : { sortOrder }),
      ...(sortTarget === undefined ? {} : { sortTarget }),
      ...(this.#chance(0.2) ? { keysOnly: true } : {}),
      ...(this.#chance(0.1) ? { countOnly: true } : {}),
      ...filter("minModRevision", "modRevision"),
      ...filter("maxModRevision", "modRevision"),
      ...filter("minCreateRevision", "createRevision"),
      ...filter("maxCreateRevision", "createRevision"),
      ...(this.#isEdge(EDGE_LIMIT_SHARE) ? { limit: prng.pick(EDGE_NUMBERS) } : {}),
      ...(this.#isEdge() ? { [prng.pick(FILTERS)]: prng.pick(EDGE_NUMBERS) } : {}),
    };
  }

  /** Mostly a recent revision, sometimes one that is probably compacted, and sometimes one in the future. */
  #pastRevision(): number {
    const { firstRevision, newestRevision } = this.#space;
    const share = this.#prng.float();
    if (share < 0.05) return newestRevision + FAR_FUTURE_REVISIONS;
    if (share < 0.15) return newestRevision + 1 + this.#prng.below(3);
    const back =
      share < 0.35 ? this.#prng.float() * (newestRevision - firstRevision + 1) : this.#prng.below(RECENT_REVISIONS);
    return Math.max(1, firstRevision, newestRevision - Math.floor(back));
  }

  #readOnlyTxn(step: StepKind): TxnCall {
    // Only outside a transaction does etcd take revision -1 for the current one. Inside, it may report a compaction.
    const branch = (): Call[] => this.#repeat(1, 2, () => this.#read(step, [0, INT64_MAX]));
    return { kind: "txn", compare: this.#comparisons(), success: branch(), failure: branch() };
  }

  /** A transaction that is `depth` deep. `outer` is null for the outermost one, whose branches are independent. */
  #txn(depth: number, outer: Claims | null): TxnCall {
    const branch = (min: number, isNested: boolean): Call[] => {
      const claims = outer ?? new Map();
      const calls = this.#repeat(min, BRANCH_MAX, () => this.#operation(claims));
      if (isNested) calls.splice(this.#prng.below(calls.length + 1), 0, this.#txn(depth - 1, claims));
      return calls;
    };
    const compare = this.#comparisons();
    return { kind: "txn", compare, success: branch(1, depth > 1), failure: branch(0, depth > 1 && this.#chance(0.5)) };
  }

  #operation(claims: Claims): Call {
    const share = this.#prng.float();
    if (share < 0.15) return this.#delete(claims) ?? this.#range();
    const index = this.#index();
    if (share < 0.4 || claims.has(index)) return this.#range();
    claims.set(index, "put");
    return this.#put(index);
  }

  #comparisons(): TxnCompare[] {
    return Array.from({ length: this.#prng.pick([0, 1, 1, 1, 2]) }, () => this.#comparison());
  }

  /** Compares with what was last seen or with a neighbouring number, so that both outcomes are frequent. */
  #comparison(): TxnCompare {
    const range = this.#chance(0.25) ? this.#orEmpty(this.#span()) : { key: this.#key() };
    const common = { ...range, result: this.#prng.pick(["=", "!=", "<", ">"] as const) };
    const target = this.#prng.pick(["version", "create", "mod", "value", "lease"] as const);
    const kv = this.#space.seen(this.#chance(0.7) ? range.key : this.#key());
    if (target === "value" || target === "lease") return { ...common, target, operand: kv?.[target] ?? "" };
    const seen = target === "version" ? kv?.version : target === "mod" ? kv?.modRevision : kv?.createRevision;
    return { ...common, target, operand: this.#orEdge(Math.max(0, this.#near(seen ?? 0)), EDGE_NUMBERS) };
  }

  /** Undefined before the first grant. */
  #lease(): string | undefined {
    const { liveLeases, deadLeases } = this.#space;
    const leases = deadLeases.length > 0 && this.#chance(DEAD_LEASE_SHARE) ? deadLeases : liveLeases;
    return leases.length === 0 ? undefined : this.#prng.pick(leases);
  }

  #readRange(): KeyRange {
    const share = this.#prng.float();
    if (share < 0.4) return { key: this.#key() };
    return share < 0.85 ? this.#span() : this.#space.whole;
  }

  #span(): KeyRange {
    const [one, other] = [this.#index(), this.#index()];
    return this.#space.span(Math.min(one, other), Math.max(one, other) + 1);
  }

  /** Sometimes ends the range at its start, or before it. */
  #orEmpty(range: KeyRange): KeyRange {
    if (!this.#isEdge()) return range;
    return { key: range.key, rangeEnd: this.#prng.pick([range.key, this.#space.whole.key]) };
  }

  #orEdge(number: number, edges: readonly number[]): number {
    return this.#isEdge() ? this.#prng.pick(edges) : number;
  }

  #isEdge(share = EDGE_SHARE): boolean {
    return this.#hasEdgeValues && this.#chance(share);
  }

  #key(): string {
    return this.#prng.pick(this.#space.keys);
  }

  #index(): number {
    return this.#prng.below(this.#space.keys.length);
  }

  #near(number: number): number {
    return number + this.#prng.pick([-1, 0, 0, 1]);
  }

  /** Whether a request uses `feature`: always in a step of that kind, and otherwise sometimes, if it is enabled. */
  #uses(feature: StepKind, step?: StepKind, share = FEATURE_SHARE): boolean {
    return feature === step || (hasStep(this.#mix, feature) && this.#chance(share));
  }

  #chance(share: number): boolean {
    return this.#prng.float() < share;
  }

  #repeat(min: number, max: number, make: () => Call): Call[] {
    return Array.from({ length: min + this.#prng.below(max - min + 1) }, make);
  }
}
