/** The application API on a client's keys, or on those of one namespace. */

import { SortOrder, SortTarget } from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { Known, refuseOptions } from "../options.ts";
import { type Bytes, toBytes } from "../request.ts";
import { callOptionsOf } from "../retry.ts";
import { type Entry, REQUEST_NAMES, REQUEST_OPTIONS, type RequestOptions } from "./entries.ts";
import { type Leader, LeaderObserver, leaderOf } from "./leaders.ts";
import { Mirror } from "./mirror.ts";
import { readAll } from "./pages.ts";
import { asBytes, readFailure, Scope, writeFailure } from "./scope.ts";
import { Service } from "./services.ts";
import { checkTtl, openSession, type Session, type SessionOptions } from "./session.ts";
import { type Transaction, type TransactOptions, transact } from "./transaction.ts";
import { Watcher, type WatchOptions } from "./watcher.ts";

export interface ReadOptions extends RequestOptions {
  /** Read a member's own state, which works without a leader but may be stale. Default: false (linearizable). */
  readonly serializable?: boolean | undefined;
  /** Read the store as it was at this revision. Default: the current one. */
  readonly revision?: number | undefined;
}

export interface ListOptions extends ReadOptions {
  /** The maximum number of entries. Default: no limit. */
  readonly limit?: number | undefined;
}

export interface PutOptions extends RequestOptions {
  /** Delete the key when this lease ends, such as `session.lease`. */
  readonly lease?: bigint | undefined;
  /** Delete the key after this many seconds. It costs a lease of its own. */
  readonly ttl?: number | undefined;
}

const READ_OPTIONS = new Known<ReadOptions>({ serializable: true, revision: true, ...REQUEST_NAMES });
const LIST_OPTIONS = new Known<ListOptions>({ serializable: true, revision: true, limit: true, ...REQUEST_NAMES });
const PUT_OPTIONS = new Known<PutOptions>({ lease: true, ttl: true, ...REQUEST_NAMES });

/**
 * Keys and values are given as strings (UTF-8) or bytes. Values are returned as strings, or as bytes through `bytes`.
 * A method rejects with TypeError for an invalid argument, and otherwise with GrpcError; a write that may have been
 * applied rejects with its subclass OutcomeUnknown.
 */
export class Keyspace<Value = string> {
  readonly #scope: Scope<Value>;

  /** @internal */
  constructor(scope: Scope<Value>) {
    this.#scope = scope;
  }

  /** The same keys, with values returned as bytes. */
  get bytes(): Keyspace<Uint8Array> {
    return new Keyspace(new Scope(this.#scope.root, this.#scope.namespace, asBytes));
  }

  /** The keys that start with `prefix`, without it. This includes the names of locks, elections and services. */
  namespace(prefix: Bytes, ...none: []): Keyspace<Value> {
    refuseOptions(none, "namespace");
    const { root, decode } = this.#scope;
    return new Keyspace(new Scope(root, asBytes(this.#scope.key(prefix, "namespace", "prefix")), decode));
  }

  /** The key's value, or null if it does not exist. */
  async get(key: Bytes, options: ReadOptions = {}): Promise<Value | null> {
    const kv = await this.#read(key, "get", options);
    return kv === undefined ? null : this.#scope.decode(kv.value);
  }

  /** Like `get`, with the key's revisions and lease. */
  async entry(key: Bytes, options: ReadOptions = {}): Promise<Entry<Value> | null> {
    const kv = await this.#read(key, "entry", options);
    return kv === undefined ? null : this.#scope.entry(kv);
  }

  /** The entries whose keys start with `prefix`, in key order and at one revision. The timeout applies to each page. */
  async list(prefix: Bytes, options: ListOptions = {}): Promise<Entry<Value>[]> {
    LIST_OPTIONS.check(options, "list");
    const scope = this.#scope;
    const { limit = 1, signal } = options;
    if (!Number.isSafeInteger(limit) || limit < 1) throw new TypeError("list: limit must be a positive integer");
    try {
      return (await readAll(scope.root.client.kv, scope.range(prefix, "list"), options, (kv) => scope.entry(kv))).items;
    } catch (error) {
      throw readFailure(error, signal);
    }
  }

  /** Writes a key, and resolves with the revision of the write. */
  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<number> {
    PUT_OPTIONS.check(options, "put");
    const { kv, lease: leases } = this.#scope.root.client;
    const request = {
      key: this.#scope.key(key, "put"),
      value: toBytes(value, "put", "value"),
      lease: options.lease ?? 0n,
    };
    if (options.ttl !== undefined) {
      if (options.lease !== undefined) throw new TypeError("put: give either a lease or a ttl");
      const granting = leases.grant({ ttl: checkTtl(options.ttl, "put") }, callOptionsOf(options));
      request.lease = (await reading(granting, options)).id;
    }
    return (await writing(kv.put(request, callOptionsOf(options)), options)).header?.revision ?? 0;
  }

  /** Deletes a key, and resolves with whether it existed. */
  async delete(key: Bytes, options: RequestOptions = {}): Promise<boolean> {
    REQUEST_OPTIONS.check(options, "delete");
    const deleting = this.#scope.root.client.kv.deleteRange({ key: this.#scope.key(key, "delete") }, options);
    return (await writing(deleting, options)).deleted > 0;
  }

  /** Deletes the keys that start with `prefix`, and resolves with their number. Refuses to empty the whole store. */
  async deletePrefix(prefix: Bytes, options: RequestOptions = {}): Promise<number> {
    REQUEST_OPTIONS.check(options, "deletePrefix");
    const scope = this.#scope;
    if (scope.namespace.length === 0) scope.key(prefix, "deletePrefix", "prefix");
    const deleting = scope.root.client.kv.deleteRange(scope.range(prefix, "deletePrefix"), options);
    return (await writing(deleting, options)).deleted;
  }

  /** Starts watching a key or a prefix at once. Throws TypeError, or GrpcError if the client is closed. */
  watch(options: WatchOptions, ...none: []): Watcher<Value> {
    refuseOptions(none, "watch");
    return new Watcher(this.#scope, options);
  }

  /** Resolves with a live Map of the keys that start with `prefix`. It follows them until `close` or `signal`. */
  async mirror(prefix: Bytes, options: RequestOptions = {}): Promise<Mirror<Value>> {
    REQUEST_OPTIONS.check(options, "mirror");
    const scope = this.#scope;
    return new Mirror(scope, scope.range(prefix, "mirror"), scope.decode).start(options);
  }

  /**
   * Runs `body` as a strictly serializable transaction, and resolves with its result. After a conflict it runs again,
   * so it should have no other effects. It never runs again after a commit that may have been applied: the call then
   * rejects with OutcomeUnknown. If `body` throws, nothing is written. The timeout applies to each request.
   */
  transact<Result>(
    body: (tx: Transaction<Value>) => Result | Promise<Result>,
    options: TransactOptions = {},
  ): Promise<Result> {
    return transact(this.#scope, body, options);
  }

  /** Opens a session, for locks, elections and service records. `signal` and `timeoutMs` limit only the opening. */
  session(options: SessionOptions = {}): Promise<Session> {
    return openSession(this.#scope, options);
  }

  /** Resolves with a live view of the instances that have registered as `service`, until `close` or `signal`. */
  async discover(service: string, options: RequestOptions = {}): Promise<Service> {
    REQUEST_OPTIONS.check(options, "discover");
    return new Service(this.#scope, this.#scope.folder(service, "discover")).start(options);
  }

  /** The current leader of the election `name`, or null if there is none. */
  async leader(name: Bytes, options: RequestOptions = {}): Promise<Leader<Value> | null> {
    REQUEST_OPTIONS.check(options, "leader");
    const range = this.#scope.folder(name, "leader");
    const oldest = { ...range, limit: 1, sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.CREATE };
    const [kv] = (await reading(this.#scope.root.client.kv.range(oldest, options), options)).kvs;
    return kv === undefined ? null : leaderOf(this.#scope, kv);
  }

  /** Follows the leaders of the election `name`. Throws TypeError, or GrpcError if the client is closed. */
  observe(name: Bytes, options: RequestOptions = {}): LeaderObserver<Value> {
    REQUEST_OPTIONS.check(options, "observe");
    return new LeaderObserver(this.#scope, this.#scope.folder(name, "observe"), options);
  }

  async #read(key: Bytes, label: string, options: ReadOptions): Promise<KeyValue | undefined> {
    READ_OPTIONS.check(options, label);
    const { serializable = false, revision = 0 } = options;
    const request = { key: this.#scope.key(key, label), serializable, revision };
    return (await reading(this.#scope.root.client.kv.range(request, callOptionsOf(options)), options)).kvs[0];
  }
}

function reading<Response>(call: Promise<Response>, { signal }: RequestOptions): Promise<Response> {
  return signal === undefined ? call : call.catch((error) => Promise.reject(readFailure(error, signal)));
}

function writing<Response>(call: Promise<Response>, { signal }: RequestOptions): Promise<Response> {
  return call.catch((error) => Promise.reject(writeFailure(error, signal)));
}
