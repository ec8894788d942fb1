/** `etcd.mirror`: a Map that follows the keys with a prefix. */

import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { isolated } from "../callbacks.ts";
import { refuseOptions } from "../options.ts";
import type { RequestOptions } from "./entries.ts";
import { Replica } from "./replica.ts";
import { asText, type KeyRange, type Scope } from "./scope.ts";

/** A change of a mirror. `value` is null if the key was deleted, and `previous` if it was created. */
export interface MirrorChange<Value = string> {
  readonly key: string;
  readonly value: Value | null;
  readonly previous: Value | null;
}

/**
 * A read-only Map of the keys with a prefix, which includes that prefix. It always holds the store's state at one
 * revision. During an outage it keeps its contents, and afterwards it catches up, also past a compaction.
 */
export class Mirror<Value = string> extends Map<string, Value> {
  readonly #scope: Scope<unknown>;
  readonly #replica: Replica;
  readonly #parse: (bytes: Uint8Array) => Value | null;
  readonly #listeners = new Set<(changes: readonly MirrorChange<Value>[]) => void>();
  readonly #ended = new AbortController();
  /** The revision at which each key was last written, to find what a new listing has changed. */
  readonly #versions = new Map<string, number>();
  #revision = 0;

  /**
   * A key for which `parse` returns null counts as absent.
   * @internal
   */
  constructor(scope: Scope<unknown>, range: KeyRange, parse: (bytes: Uint8Array) => Value | null) {
    super();
    this.#scope = scope;
    this.#parse = parse;
    this.#replica = new Replica(scope.root, range, {
      reset: (kvs, revision, isRestored) => this.#reset(kvs, revision, isRestored),
      apply: (changes, revision) =>
        this.#commit(
          changes.map(({ kv, isDeleted }) => this.#write(this.#keyOf(kv), isDeleted ? null : kv)),
          revision,
        ),
      ended: (error) => {
        scope.root.resources.delete(this);
        this.#ended.abort(error ?? undefined);
      },
    });
  }

  /** The revision of the store that the contents are from. */
  get revision(): number {
    return this.#revision;
  }

  /** Aborts when the mirror stops following: after `close`, or with the error, such as a revoked permission. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Calls `listener` after each update, with the changes of one revision, or with the net changes since the last update
   * if the revisions between were compacted. Returns a function that removes the listener.
   */
  onChange(listener: (changes: readonly MirrorChange<Value>[]) => void, ...none: []): () => void {
    refuseOptions(none, "onChange");
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Stops following the store. The contents remain. */
  close(...none: []): void {
    refuseOptions(none, "close");
    this.#replica.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  override set(): never {
    throw readOnly();
  }

  override delete(): never {
    throw readOnly();
  }

  override clear(): never {
    throw readOnly();
  }

  /**
   * Resolves when the mirror is filled. `options.signal` also closes it later.
   * @internal
   */
  async start(options: RequestOptions): Promise<this> {
    this.#scope.own(this);
    await this.#replica.start(options);
    return this;
  }

  #keyOf({ key }: KeyValue): string {
    return asText(this.#scope.local(key));
  }

  #reset(kvs: readonly KeyValue[], revision: number, isRestored: boolean): void {
    const listed = new Map(kvs.map((kv) => [this.#keyOf(kv), kv]));
    const changes = [...this.keys()].filter((key) => !listed.has(key)).map((key) => this.#write(key, null));
    for (const [key, kv] of listed) {
      if (isRestored || this.#versions.get(key) !== kv.modRevision) changes.push(this.#write(key, kv));
    }
    this.#commit(changes, revision);
  }

  #write(key: string, kv: KeyValue | null): MirrorChange<Value> {
    const previous = this.get(key) ?? null;
    const value = kv === null ? null : this.#parse(kv.value);
    if (kv === null || value === null) {
      super.delete(key);
      this.#versions.delete(key);
    } else {
      super.set(key, value);
      this.#versions.set(key, kv.modRevision);
    }
    return { key, value, previous };
  }

  #commit(written: readonly MirrorChange<Value>[], revision: number): void {
    this.#revision = revision;
    const changes = written.filter(({ value, previous }) => value !== null || previous !== null);
    if (changes.length > 0) for (const listener of [...this.#listeners]) isolated(() => listener(changes));
  }
}

function readOnly(): TypeError {
  return new TypeError("a mirror is read-only: write to the store instead");
}
