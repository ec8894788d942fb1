/**
 * What happens to a cluster of three whose store is maintained while it is written: all of it from one seed, and nothing of it by
 * looking at the cluster. A shorter story is the beginning of a longer one of the same seed.
 */
import { Prng } from "../../../src/base/prng.ts";

export const MEMBERS = 3;

/** A text that no other write has, over and over. */
export interface Value {
  readonly text: string;
  readonly bytes: number;
}

export interface Put {
  readonly kind: "put";
  readonly key: string;
  readonly value: Value;
  /** 0: none. */
  readonly lease: number;
}

export interface Deletion {
  readonly kind: "delete";
  readonly key: string;
  /** Exclusive. */
  readonly end: string;
}

export type Operation = Put | Deletion;

export interface Write {
  readonly kind: "write";
  /** Unless this key is there, or is not, the others are carried out. */
  readonly when: { readonly key: string; readonly isThere: boolean } | null;
  readonly operations: readonly Operation[];
  readonly otherwise: readonly Operation[];
}

/** Leases are called by their numbers. */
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

/** What a client asks for. Each is sent once. */
export type Request = Write | Grant | Renewal | Revocation;

/** What an operator does. Members are called by their numbers, from 0. */
export type Task =
  /** So many revisions before the newest. */
  | { readonly kind: "compact"; readonly back: number; readonly physical: boolean }
  /** At the same time. */
  | { readonly kind: "defragment"; readonly members: readonly number[] }
  | { readonly kind: "snapshot"; readonly member: number }
  /** Writes until the quota is reached. */
  | { readonly kind: "fill"; readonly key: string }
  /** Waits until the brief leases have ended. */
  | { readonly kind: "expire" }
  /** Its disk is lost: it is removed, and another with an empty one takes its place. */
  | { readonly kind: "replace"; readonly member: number }
  /** All disks are lost: everybody begins anew with a backup of this member's. */
  | { readonly kind: "restore"; readonly member: number };

/** SIGKILL, whatever they are doing, and a new start. */
export interface Kill {
  readonly members: readonly number[];
  readonly afterMs: number;
  /** They start when everything else of the moment is done; otherwise at once. */
  readonly areAway: boolean;
}

/** Clients, operator and killer are at work together, unless the operator waits for a quiet time. */
export interface Moment {
  readonly requests: readonly Request[];
  readonly tasks: readonly Task[];
  readonly isQuiet: boolean;
  readonly kill: Kill | null;
  /** Where to read each member's history afterwards: between the compaction, 0, and the newest revision, 1. */
  readonly looks: readonly number[];
}

export interface Story {
  /** After so many entries the log is cut, and so many stay for followers: with few of them snapshots are sent. */
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  readonly moments: readonly Moment[];
}

const KEYS = 300;
/** Most of their versions are soon there to be removed: more pages of a file than small ones ever are. */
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
/** Of leases that nobody renews. */
export const BRIEF_SECONDS = 2;
const SECONDS = { brief: BRIEF_SECONDS, kept: 30, lasting: 36_000 } as const;

type Chapter = Pick<Moment, "tasks" | "kill"> & Partial<Pick<Moment, "isQuiet">>;

/** Each of them comes before one comes again. */
const CHAPTER_KINDS: readonly ((prng: Prng) => Chapter)[] = [
  (prng) => ({ tasks: [compaction(prng), { kind: "defragment", members: everybody }], kill: null }),
  (prng) => ({ tasks: [compaction(prng), { kind: "defragment", members: [anyone(prng)] }], kill: null }),
  (prng) => ({ tasks: [{ kind: "defragment", members: [anyone(prng)] }, compaction(prng)], kill: null }),
  // What the compaction takes away is the first that changes the new files.
  () => ({ tasks: [{ kind: "defragment", members: everybody }, COMPACT_ALL], kill: null, isQuiet: true }),
  (prng) => ({ tasks: [{ kind: "snapshot", member: anyone(prng) }, compaction(prng)], kill: null }),
  (prng) => ({ tasks: [compaction(prng), { kind: "snapshot", member: anyone(prng) }], kill: null }),
  (prng) => ({
    tasks: [compaction(prng), { kind: "defragment", members: everybody }],
    kill: { members: [anyone(prng)], afterMs: prng.below(200), areAway: false },
  }),
  (prng) => ({
    tasks: [compaction(prng)],
    kill: { members: [anyone(prng)], afterMs: prng.below(50), areAway: true },
  }),
  (prng) => ({
    tasks: [compaction(prng), { kind: "defragment", members: [anyone(prng)] }],
    kill: { members: everybody, afterMs: prng.below(400), areAway: false },
  }),
  (prng) => ({ tasks: [{ kind: "fill", key: largeKey(prng) }], kill: null }),
  (prng) => ({ tasks: [{ kind: "replace", member: anyone(prng) }], kill: null }),
  // What is written after a backup would be lost with reason.
  (prng) => ({ tasks: [{ kind: "restore", member: anyone(prng) }], kill: null, isQuiet: true }),
  () => ({ tasks: [{ kind: "expire" }], kill: null }),
];

/** In so many moments everything has happened once. */
export const CHAPTERS: number = CHAPTER_KINDS.length;

const everybody: readonly number[] = Array.from({ length: MEMBERS }, (_, member) => member);
const anyone = (prng: Prng): number => prng.below(MEMBERS);
const COMPACT_ALL = { kind: "compact", back: 0, physical: true } as const;
const compaction = (prng: Prng): Task => ({
  kind: "compact",
  back: prng.below(2) === 0 ? 0 : prng.below(60),
  physical: prng.below(2) === 0,
});

export function storyOf(seed: number, length: number): Story {
  const prng = new Prng(seed);
  const shape = prng.pick(LOG_SHAPES);
  const clients = new Clients(prng.fork());
  const moments: Moment[] = [];
  let left: ((prng: Prng) => Chapter)[] = [];
  while (moments.length < length) {
    if (left.length === 0) left = [...CHAPTER_KINDS];
    const [chapter] = left.splice(prng.below(left.length), 1) as [(prng: Prng) => Chapter];
    const requests = clients.requests();
    const looks = everybody.map(() => (prng.below(2) === 0 ? 0 : prng.float()));
    moments.push({ isQuiet: prng.below(3) === 0, ...chapter(prng), requests, looks });
  }
  return { ...shape, moments };
}

/** Some put often what others read: few keys, so that versions pile up and deletions hit. */
class Clients {
  readonly #prng: Prng;
  #written = 0;
  #granted = 0;
  /** Those that the moments before were to grant, and nobody was to revoke. */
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
    // Whoever puts a key on one finds it: it was granted a moment before. Those that nobody renews any more end.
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
    const chance = prng.below(100);
    if (chance < 60) return plain(put());
    if (chance < 72) return plain(this.#delete(1));
    if (chance < 80) return plain(this.#delete(30));
    const when = { key: keyOf(prng.below(KEYS)), isThere: prng.below(2) === 0 };
    const [first, second] = [prng.below(KEYS), prng.below(KEYS - 1)];
    const operations = [this.#put(keyOf(first), this.#size()), this.#put(keyOf((first + 1 + second) % KEYS), 20)];
    return { kind: "write", when, operations, otherwise: prng.below(2) === 0 ? [] : [this.#delete(10)] };
  }

  /** Many at once: they make trees grow, and a compaction leaves holes in them. */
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

  /** Some within a page of the store's file, some over several. */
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
