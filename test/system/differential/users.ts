/**
 * Compares the auth of etcd-ts and Go etcd. Both get the same calls from the same users, whose permissions keep
 * changing. Every reply must match, in particular which calls are denied and with which error.
 */
import { isDeepStrictEqual } from "node:util";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import { CompareTarget, type RequestOp } from "../../../src/proto/gen/etcdserverpb.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Cleanups } from "../../support/owner.ts";
import { formatValue } from "./step.ts";

export interface UsersOptions {
  readonly seed: number;
  readonly calls: number;
  /** Path of a Go etcd of the release that etcd-ts follows. */
  readonly binary: string;
}

interface Call {
  readonly caller: string | null;
  readonly method: string;
  readonly args: readonly unknown[];
}

const USERS = ["root", "a", "b"] as const;
const ROLES = ["r", "s", "root"] as const;
const PASSWORD = "pw";
const bytes = (text: string): Uint8Array => Buffer.from(text);
const KEYS = ["k", "k1", "l", "m"].map(bytes);
const ENDS = ["", "\0", "z", "zz"].map(bytes);
/**
 * One range per start key. When a permission is granted again, Go etcd only checks the first permission with that key,
 * and so stores duplicates of the others.
 */
const PERMISSION_RANGES = [
  ["k", "l"],
  ["k1", ""],
  ["l", "\0"],
  ["m", "z"],
].map(([key = "", rangeEnd = ""]) => ({ key: bytes(key), rangeEnd: bytes(rangeEnd) }));
const LEASES = [5n, 6n] as const;

/** Returns a report of the first difference with all calls up to it, or null if there is none. */
export async function compareUsers({ seed, calls, binary }: UsersOptions): Promise<string | null> {
  const cleanups = new Cleanups();
  try {
    const sides = [await Side.start(cleanups, null), await Side.start(cleanups, binary)] as const;
    const prng = new Prng(seed);
    const made: string[] = [];
    for (let i = 0; i < calls; i++) {
      const call = i < SETUP_CALLS.length ? (SETUP_CALLS[i] as Call) : randomCall(prng);
      made.push(`${call.caller ?? "anonymous"}: ${call.method}(${call.args.map(formatValue).join(", ")})`);
      const [ours, theirs] = await Promise.all(sides.map((side) => side.make(call)));
      if (!isDeepStrictEqual(ours, theirs))
        return [`seed ${seed}:`, ...made, `  etcd-ts: ${formatValue(ours)}`, `  Go etcd: ${formatValue(theirs)}`].join(
          "\n",
        );
    }
    return null;
  } finally {
    await cleanups.run();
  }
}

const asRoot = (method: string, ...args: readonly unknown[]): Call => ({ caller: "root", method, args });
const SETUP_CALLS: readonly Call[] = [
  ...USERS.map((name) => asRoot("auth.addUser", { name, password: PASSWORD })),
  asRoot("auth.grantRole", "root", "root"),
  asRoot("auth.addRole", "r"),
  asRoot("auth.grantRole", "a", "r"),
  asRoot("auth.grantPermission", { name: "r", perm: { permType: 2, key: bytes("k"), rangeEnd: bytes("l") } }),
  asRoot("auth.enable"),
];

function randomCall(prng: Prng): Call {
  const caller = prng.pick([null, "root", "root", "a", "a", "a", "b", "b"]);
  const [user, role, key] = [prng.pick(USERS), prng.pick(ROLES), prng.pick(KEYS)];
  const rangeEnd = prng.pick(ENDS);
  const lease = prng.below(3) === 0 ? prng.pick(LEASES) : 0n;
  const put = { key, value: bytes("v"), lease, prevKv: prng.below(4) === 0 };
  const deletion = { key, rangeEnd, prevKv: prng.below(4) === 0 };
  const range = prng.pick(PERMISSION_RANGES);
  const perm = { permType: prng.below(3), ...range };
  const operations: readonly RequestOp[] = [
    { request: { kind: "requestPut", value: { ...put, ignoreValue: false, ignoreLease: false } } },
    { request: { kind: "requestDeleteRange", value: deletion } },
  ];
  const compare = { key: prng.pick(KEYS), rangeEnd: prng.pick(ENDS), target: CompareTarget.VERSION, result: 1 };
  const txn = {
    compare: [{ ...compare, targetUnion: null }],
    success: [prng.pick(operations)],
    failure: [prng.pick(operations)],
  };
  // The root user always keeps a password.
  const password = user === "root" || prng.below(4) > 0 ? PASSWORD : "";
  const calls: readonly (readonly [weight: number, method: string, ...args: readonly unknown[]])[] = [
    [8, "kv.put", put],
    [8, "kv.range", { key, rangeEnd, serializable: prng.below(2) === 0 }],
    [4, "kv.deleteRange", deletion],
    [8, "kv.txn", txn],
    [1, "kv.compact", { revision: 1 }],
    [3, "lease.grant", { id: prng.pick(LEASES), ttl: 600 }],
    [3, "lease.revoke", prng.pick(LEASES)],
    [2, "lease.keepAliveOnce", prng.pick(LEASES)],
    [2, "lease.timeToLive", { id: prng.pick(LEASES), keys: prng.below(2) === 0 }],
    [2, "lease.list"],
    [1, "cluster.memberRemove", 7n],
    [1, "maintenance.hashKv"],
    [1, "maintenance.alarm", { action: prng.below(3) === 0 ? 2 : 0 }],
    [1, "maintenance.moveLeader", 7n],
    [2, "auth.status"],
    [1, prng.below(2) === 0 ? "auth.enable" : "auth.disable"],
    [2, "auth.addUser", { name: user, password, options: { noPassword: password === "" } }],
    [1, "auth.deleteUser", user === "root" ? "a" : user],
    [1, "auth.changePassword", user, PASSWORD],
    [2, "auth.user", user],
    [1, "auth.users"],
    [4, "auth.grantRole", user, role],
    [2, "auth.revokeRole", user === "root" ? "a" : user, role],
    [2, "auth.addRole", role],
    [1, "auth.deleteRole", role],
    [2, "auth.role", role],
    [1, "auth.roles"],
    [6, "auth.grantPermission", { name: role, perm }],
    [3, "auth.revokePermission", { role, ...range }],
  ];
  const [, method, ...args] = prng.pick(calls.flatMap((call) => new Array<(typeof calls)[number]>(call[0]).fill(call)));
  return { caller, method, args };
}

/** One server, with a client for each user and an anonymous one. */
class Side {
  readonly #clients: ReadonlyMap<string | null, EtcdClient>;

  private constructor(clients: ReadonlyMap<string | null, EtcdClient>) {
    this.#clients = clients;
  }

  static async start(cleanups: Cleanups, binary: string | null): Promise<Side> {
    const [clientPort, peerPort] = (await freePorts(cleanups, 2)) as [number, number];
    const program = binary === null ? {} : ({ kind: "etcd", binary } as const);
    const server = new ServerProcess(cleanups, { ...program, clientPort, peerPort, flags: ["--bcrypt-cost=4"] });
    server.start();
    await server.ready();
    const clients = [null, ...USERS].map((username) => {
      const user = username === null ? {} : { user: { username, password: PASSWORD } };
      const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: 30_000 };
      const client = new EtcdClient({ ...options, endpoints: [server.endpoint], pinned: true, ...user });
      cleanups.after(async () => client.close());
      return [username, client] as const;
    });
    return new Side(new Map(clients));
  }

  /** Makes the call and returns its result without server-specific fields. */
  async make({ caller, method, args }: Call): Promise<object> {
    const [service, name] = method.split(".") as [string, string];
    const client = this.#clients.get(caller) as unknown as Record<
      string,
      Record<string, (...args: unknown[]) => unknown>
    >;
    try {
      const reply = (await client[service]?.[name]?.(...args)) as Record<string, unknown>;
      const { header, ttl: _, ...rest } = reply;
      const revision = (header as { revision: number } | null)?.revision ?? null;
      return method === "maintenance.hashKv" ? { revision } : { revision, ...sorted(rest) };
    } catch (error) {
      if (error instanceof GrpcError) return { code: error.code, message: error.message };
      throw error;
    }
  }
}

/** Sorts lists of leases and of attached keys, whose order is unspecified. */
function sorted(reply: Record<string, unknown>): Record<string, unknown> {
  const order = (list: unknown): unknown =>
    Array.isArray(list) ? [...list].sort((a, b) => (formatValue(a) < formatValue(b) ? -1 : 1)) : list;
  return "leases" in reply || "grantedTtl" in reply
    ? Object.fromEntries(Object.entries(reply).map(([name, value]) => [name, order(value)]))
    : reply;
}
