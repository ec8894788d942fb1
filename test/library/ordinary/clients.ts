/** Our client and npm's etcd3 behind one interface. Both keep their defaults, except for a shorter timeout. */
import { createRequire } from "node:module";
import { Etcd } from "../../../src/client/node.ts";

const TIMEOUT_MS = 2000;
const LOCK_TTL_SECONDS = 30;

export interface Client extends AsyncDisposable {
  put(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  getSerializable(key: string): Promise<string | null>;
  /** Resolves once the watch is open, with a list to which it adds each new value of the key. */
  watch(key: string): Promise<readonly string[]>;
  /** Resolves with the function that releases the lock. */
  lock(name: string): Promise<() => Promise<unknown>>;
  /** Whether the client failed a call with this error before any attempt, and so left no traffic. */
  leftNoTraffic(error: unknown): boolean;
}

export function ownClient(endpoints: readonly string[]): Client {
  const etcd = new Etcd({ endpoints, timeoutMs: TIMEOUT_MS });
  return {
    put: (key, value) => etcd.put(key, value),
    get: (key) => etcd.get(key),
    getSerializable: (key) => etcd.get(key, { serializable: true }),
    async watch(key) {
      const values: string[] = [];
      const changes = etcd.watch({ key });
      await changes.ready;
      void Array.fromAsync(changes, ({ value }) => values.push(value));
      return values;
    },
    async lock(name) {
      const session = await etcd.session({ ttl: LOCK_TTL_SECONDS });
      const lock = await session.acquire(name);
      return () => lock.release();
    },
    // The client probes the members while it holds a call back.
    leftNoTraffic: () => false,
    [Symbol.asyncDispose]: () => etcd.close(),
  };
}

export function npmEtcd3(endpoints: readonly string[]): Client {
  // Only `require` searches NODE_PATH.
  const require = createRequire(import.meta.url);
  // biome-ignore lint/correctness/noUnresolvedImports: the night installs this package outside the project.
  const { Etcd3 } = require("etcd3");
  // biome-ignore lint/correctness/noUnresolvedImports: the night installs this package outside the project.
  const { isBrokenCircuitError } = require("cockatiel");
  const etcd = new Etcd3({
    hosts: [...endpoints],
    defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + TIMEOUT_MS }),
  });
  const watchers = new AsyncDisposableStack();
  return {
    put: (key, value) => etcd.put(key).value(value).exec(),
    get: (key) => etcd.get(key).string(),
    getSerializable: (key) => etcd.get(key).serializable(true).string(),
    async watch(key) {
      const values: string[] = [];
      const watcher = await etcd.watch().key(key).create();
      watcher.on("put", ({ value }) => values.push(String(value)));
      watchers.defer(() => watcher.cancel());
      return values;
    },
    async lock(name) {
      const lock = await etcd.lock(name).ttl(LOCK_TTL_SECONDS).acquire();
      return () => lock.release();
    },
    // etcd3 throws this error only if the circuit breakers of all members were open before the first attempt.
    leftNoTraffic: isBrokenCircuitError,
    async [Symbol.asyncDispose]() {
      await watchers.disposeAsync();
      etcd.close();
    },
  };
}
