/**
 * Generates scenarios in which a three-member cluster is maintained while clients write to it. A scenario depends only
 * on its seed, never on the cluster's state, and a shorter scenario is a prefix of a longer one with the same seed.
 */
import { Prng } from "../../../src/base/prng.ts";

export const MEMBERS = 3;

/** A value of `bytes` bytes that repeats `text`, which is unique to its write. */
export interface Value {
  readonly text: string;
  readonly bytes: number;
}

export interface Put {
  readonly kind: "put";
  readonly key: string;
  readonly value: Value;
  /** The lease id, or 0 for no lease. */
  readonly lease: number;
}

export interface Deletion {
  readonly kind: "delete";
  readonly key: string;
  /** The exclusive end of the range. */
  readonly end: string;
}

export type Operation = Put | Deletion;

export interface Write {
  readonly kind: "write";
  /** The transaction's condition, if any. `operations` run if it holds, and `otherwise` if it does not. */
  readonly when: { readonly key: string; readonly exists: boolean } | null;
  readonly operations: readonly Operation[];
  readonly otherwise: readonly Operation[];
}

/** A lease grant. `lease` is the id that the client chooses. */
export interface Grant {
  readonly kind: "grant";
  readonly lease: number;
  readonly ttlSeconds: number;
}

export interface Renewal {
  readonly kind: "renew";
  readonly lease: number;
}

export interface Revocation {
  readonly kind: "revoke";
  readonly lease: number;
}

/** A client request. Each is sent only once. */
export type Request = Write | Grant | Renewal | Revocation;

/** A maintenance task. Members are identified by their index, from 0. */
export type Task =
  /** Compacts to `back` revisions before the current one. */
  | { readonly kind: "compact"; readonly back: number; readonly physical: boolean }
  /** Defragments the members concurrently. */
  | { readonly kind: "defragment"; readonly members: readonly number[] }
  | { readonly kind: "snapshot"; readonly member: number }
  /** Writes until the quota is reached. */
  | { readonly kind: "fill"; readonly key: string }
  /** Waits until the short-lived leases have expired. */
  | { readonly kind: "expire" }
  /** Simulates a lost disk: removes the member and adds an empty one in its place. */
  | { readonly kind: "replace"; readonly member: number }
  /** Simulates the loss of all disks: restores the cluster from this member's backup. */
  | { readonly kind: "restore"; readonly member: number };

/** Kills members with SIGKILL after `afterMs`, and restarts them. */
export interface Kill {
  readonly members: readonly number[];
  readonly afterMs: number;
  /** If true, the members restart only after the step's requests and tasks have finished; otherwise immediately. */
  readonly delaysRestart: boolean;
}

/**
 * One step of a scenario. Requests, tasks and the kill run concurrently, unless `isQuiet` makes the tasks and the kill
 * wait for the requests.
 */
export interface Step {
  readonly requests: readonly Request[];
  readonly tasks: readonly Task[];
  readonly isQuiet: boolean;
  readonly kill: Kill | null;
  /**
   * For each member, the older revision to read after the step: from 0 (the compacted revision) to 1 (the current one).
   */
  readonly readPositions: readonly number[];
}

export interface Scenario {
  /**
   * The log is compacted every `snapshotCount` entries, keeping `catchUpEntries` for followers. Small values force
   * snapshot transfers.
   */
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  readonly steps: readonly Step[];
}

const KEYS = 300;
/**
 * Each step overwrites a few keys with 1 MiB values, so that a compaction frees far more pages than small values would.
 */
const LARGE = { keys: 2, puts: 4 } as const;
const REQUESTS = 50;
const BULK = { puts: 100, bytes: 1000 } as const;
const MEGABYTE = 1024 * 1024;
const LOG_SHAPES = [
  { snapshotCount: 50, catchUpEntries: 5 },
  { snapshotCount: 300, catchUpEntries: 100 },
  { snapshotCount: 10_000, catchUpEntries: 5_000 },
] as const;
const LEASES_USED = 12;
/** The TTL of the leases that are never renewed. */
export const BRIEF_SECONDS = 2;
const SECONDS = { brief: BRIEF_SECONDS, kept: 30, lasting: 36_000 } as const;

type StepKind = Pick<Step, "tasks" | "kill"> & Partial<Pick<Step, "isQuiet">>;

/** The kinds of step. A scenario uses each kind once before it repeats any. */
const STEP_KINDS: readonly ((prng: Prng) => StepKind)[] = [
  (prng) => ({ tasks: [compaction(prng), { kind: "defragment", members: allMembers }], kill: null }),
  (prng) => ({ tasks: [compaction(prng), { kind: "defragment", members: [anyMember(prng)] }], kill: null }),
  (prng) => ({ tasks: [{ kind: "defragment", members: [anyMember(prng)] }, compaction(prng)], kill: null }),
  // The compaction's deletions are the first changes to the defragmented files.
  () => ({ tasks: [{ kind: "defragment", members: allMembers }, COMPACT_ALL], kill: null, isQuiet: true }),
  (prng) => ({ tasks: [{ kind: "snapshot", member: anyMember(prng) }, compaction(prng)], kill: null }),
  (prng) => ({ tasks: [compaction(prng), { kind: "snapshot", member: anyMember(prng) }], kill: null }),
  (prng) => ({
    tasks: [compaction(prng), { kind: "defragment", members: allMembers }],
    kill: { members: [anyMember(prng)], afterMs: prng.below(200), delaysRestart: false },
  }),
  (prng) => ({
    tasks: [compaction(prng)],
    kill: { members: [anyMember(prng)], afterMs: prng.below(50), delaysRestart: true },
  }),
  (prng) => ({
    tasks: [compaction(prng), { kind: "defragment", members: [anyMember(prng)] }],
    kill: { members: allMembers, afterMs: prng.below(400), delaysRestart: false },
  }),
  (prng) => ({ tasks: [{ kind: "fill", key: largeKey(prng) }], kill: null }),
  (prng) => ({ tasks: [{ kind: "replace", member: anyMember(prng) }], kill: null }),
  // Clients must be idle, because writes after the backup would legitimately be lost.
  (prng) => ({ tasks: [{ kind: "restore", member: anyMember(prng) }], kill: null, isQuiet: true }),
  () => ({ tasks: [{ kind: "expire" }], kill: null }),
];

/** A scenario of this many steps contains every kind of step once. */
export const STEP_KIND_COUNT: number = STEP_KINDS.length;

const allMembers: readonly number[] = Array.from({ length: MEMBERS }, (_, member) => member);
const anyMember = (prng: Prng): number => prng.below(MEMBERS);
const COMPACT_ALL = { kind: "compact", back: 0, physical: true } as const;
const compaction = (prng: Prng): Task => ({
  kind: "compact",
  back: prng.below(2) === 0 ? 0 : prng.below(60),
  physical: prng.below(2) === 0,
});

export function generateScenario(seed: number, length: number): Scenario {
  const prng = new Prng(seed);
  const shape = prng.pick(LOG_SHAPES);
  const clients = new RequestGenerator(prng.fork());
  const steps: Step[] = [];
  let left: ((prng: Prng) => StepKind)[] = [];
  while (steps.length < length) {
    if (left.length === 0) left = [...STEP_KINDS];
    const [stepKind] = left.splice(prng.below(left.length), 1) as [(prng: Prng) => StepKind];
    const requests = clients.requests();
    const readPositions = allMembers.map(() => (prng.below(2) === 0 ? 0 : prng.float()));
    steps.push({ isQuiet: prng.below(3) === 0, ...stepKind(prng), requests, readPositions });
  }
  return { ...shape, steps };
}

/**
 * Generates the client requests. They use few keys, so that versions accumulate and deletions find something to delete.
 */
class RequestGenerator {
  readonly #prng: Prng;
  #written = 0;
  #granted = 0;
  /** The most recent leases that earlier steps grant and that no step revokes. */
  #leases: { readonly lease: number; readonly ttlSeconds: number }[] = [];

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  requests(): readonly Request[] {
    const granted = [this.#grant(SECONDS.brief), this.#grant(SECONDS.kept), this.#grant(SECONDS.lasting)];
    const renewed = this.#leases.filter(({ ttlSeconds }) => ttlSeconds === SECONDS.kept);
    const requests = Array.from({ length: REQUESTS }, () => this.#write());
    const insert = (request: Request): void => void requests.splice(this.#prng.below(REQUESTS), 0, request);
    insert({ kind: "write", when: null, ...this.#bulk() });
    for (let i = 0; i < LARGE.puts; i++) insert(plain(this.#put(largeKey(this.#prng), MEGABYTE)));
    for (const { lease } of renewed) insert({ kind: "renew", lease });
    if (this.#leases.length > 4) insert(this.#revoke());
    // New leases are used only from the next step on, when their grants have completed. Leases that drop off this list
    // are no longer renewed.
    this.#leases = [...this.#leases, ...granted].slice(-LEASES_USED);
    return [...granted.map((lease): Request => ({ kind: "grant", ...lease })), ...requests];
  }

  #grant(ttlSeconds: number): { readonly lease: number; readonly ttlSeconds: number } {
    return { lease: ++this.#granted, ttlSeconds };
  }

  #revoke(): Request {
    const { lease } = this.#prng.pick(this.#leases);
    this.#leases = this.#leases.filter((each) => each.lease !== lease);
    return { kind: "revoke", lease };
  }

  #write(): Request {
    const prng = this.#prng;
    const put = (): Operation => this.#put(keyOf(prng.below(KEYS)), this.#size());
    const roll = prng.below(100);
    if (roll < 60) return plain(put());
    if (roll < 72) return plain(this.#delete(1));
    if (roll < 80) return plain(this.#delete(30));
    const when = { key: keyOf(prng.below(KEYS)), exists: prng.below(2) === 0 };
    const [first, second] = [prng.below(KEYS), prng.below(KEYS - 1)];
    const operations = [this.#put(keyOf(first), this.#size()), this.#put(keyOf((first + 1 + second) % KEYS), 20)];
    return { kind: "write", when, operations, otherwise: prng.below(2) === 0 ? [] : [this.#delete(10)] };
  }

  /** A transaction with many puts, which grows the B+tree so that a later compaction leaves holes in it. */
  #bulk(): { readonly operations: readonly Operation[]; readonly otherwise: readonly Operation[] } {
    const from = this.#prng.below(KEYS - BULK.puts);
    const put = (_: unknown, i: number): Operation => this.#put(keyOf(from + i), BULK.bytes);
    return { operations: Array.from({ length: BULK.puts }, put), otherwise: [] };
  }

  #put(key: string, bytes: number): Operation {
    const lease = this.#leases.length > 0 && this.#prng.below(5) === 0 ? this.#prng.pick(this.#leases).lease : 0;
    return { kind: "put", key, value: { text: `write ${++this.#written} `, bytes }, lease };
  }

  #delete(keysMax: number): Operation {
    const from = this.#prng.below(KEYS);
    return { kind: "delete", key: keyOf(from), end: keyOf(from + 1 + this.#prng.below(keysMax)) };
  }

  /** Returns a value size. Most values fit in one page of the database file, and some span several. */
  #size(): number {
    return this.#prng.below(4) === 0 ? 2_000 + this.#prng.below(12_000) : 20 + this.#prng.below(400);
  }
}

function plain(operation: Operation): Request {
  return { kind: "write", when: null, operations: [operation], otherwise: [] };
}

function keyOf(number: number): string {
  return `k/${String(number).padStart(4, "0")}`;
}

function largeKey(prng: Prng): string {
  return `large/${prng.below(LARGE.keys)}`;
}
