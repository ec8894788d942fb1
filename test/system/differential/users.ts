/**
 * Users on etcd-ts and on Go etcd: the same calls in the same order by the same people, whose rights change all the time. Each answer
 * must be alike, above all who is refused, and why.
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
import { short } from "./step.ts";

export interface UsersOptions {
  readonly seed: number;
  readonly calls: number;
  /** Of a Go etcd that is as new as etcd-ts. */
  readonly binary: string;
}

interface Call {
  readonly who: string | null;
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
 * Of each key one: of several permissions for a key Go etcd looks at the first alone when one is granted again, and has the others
 * twice from then on.
 */
const RIGHTS = [
  ["k", "l"],
  ["k1", ""],
  ["l", "\0"],
  ["m", "z"],
].map(([key = "", rangeEnd = ""]) => ({ key: bytes(key), rangeEnd: bytes(rangeEnd) }));
const LEASES = [5n, 6n] as const;

/** What differs, with all that came before; null: nothing does. */
export async function compareUsers({ seed, calls, binary }: UsersOptions): Promise<string | null> {
  const endings = new Cleanups();
  try {
    const sides = [await Side.start(endings, null), await Side.start(endings, binary)] as const;
    const prng = new Prng(seed);
    const made: string[] = [];
    for (let i = 0; i < calls; i++) {
      const call = i < FIRST.length ? (FIRST[i] as Call) : draw(prng);
      made.push(`${call.who ?? "nobody"}: ${call.method}(${call.args.map(short).join(", ")})`);
      const [ours, theirs] = await Promise.all(sides.map((side) => side.make(call)));
      if (!isDeepStrictEqual(ours, theirs))
        return [`seed ${seed}:`, ...made, `  by etcd-ts: ${short(ours)}`, `  by Go etcd: ${short(theirs)}`].join("\n");
    }
    return null;
  } finally {
    await endings.run();
  }
}

const asRoot = (method: string, ...args: readonly unknown[]): Call => ({ who: "root", method, args });
const FIRST: readonly Call[] = [
  ...USERS.map((name) => asRoot("auth.addUser", { name, password: PASSWORD })),
  asRoot("auth.grantRole", "root", "root"),
  asRoot("auth.addRole", "r"),
  asRoot("auth.grantRole", "a", "r"),
  asRoot("auth.grantPermission", { name: "r", perm: { permType: 2, key: bytes("k"), rangeEnd: bytes("l") } }),
  asRoot("auth.enable"),
];

function draw(prng: Prng): Call {
  const who = prng.pick([null, "root", "root", "a", "a", "a", "b", "b"]);
  const [user, role, key] = [prng.pick(USERS), prng.pick(ROLES), prng.pick(KEYS)];
  const rangeEnd = prng.pick(ENDS);
  const lease = prng.below(3) === 0 ? prng.pick(LEASES) : 0n;
  const put = { key, value: bytes("v"), lease, prevKv: prng.below(4) === 0 };
  const deletion = { key, rangeEnd, prevKv: prng.below(4) === 0 };
  const right = prng.pick(RIGHTS);
  const perm = { permType: prng.below(3), ...right };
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
  // Of root nobody takes the password.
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
    [3, "auth.revokePermission", { role, ...right }],
  ];
  const [, method, ...args] = prng.pick(calls.flatMap((call) => new Array<(typeof calls)[number]>(call[0]).fill(call)));
  return { who, method, args };
}

/** One server, and everybody's client of it. */
class Side {
  readonly #clients: ReadonlyMap<string | null, EtcdClient>;

  private constructor(clients: ReadonlyMap<string | null, EtcdClient>) {
    this.#clients = clients;
  }

  static async start(endings: Cleanups, binary: string | null): Promise<Side> {
    const [clientPort, peerPort] = (await freePorts(endings, 2)) as [number, number];
    const program = binary === null ? {} : ({ kind: "etcd", binary } as const);
    const server = new ServerProcess(endings, { ...program, clientPort, peerPort, flags: ["--bcrypt-cost=4"] });
    server.start();
    await server.ready();
    const clients = [null, ...USERS].map((username) => {
      const user = username === null ? {} : { user: { username, password: PASSWORD } };
      const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: 30_000 };
      const client = new EtcdClient({ ...options, endpoints: [server.endpoint], pinned: true, ...user });
      endings.after(async () => client.close());
      return [username, client] as const;
    });
    return new Side(new Map(clients));
  }

  /** The answer without what is the server's own. */
  async make({ who, method, args }: Call): Promise<object> {
    const [room, name] = method.split(".") as [string, string];
    const client = this.#clients.get(who) as unknown as Record<string, Record<string, (...args: unknown[]) => unknown>>;
    try {
      const answer = (await client[room]?.[name]?.(...args)) as Record<string, unknown>;
      const { header, ttl: _, ...rest } = answer;
      const revision = (header as { revision: number } | null)?.revision ?? null;
      return method === "maintenance.hashKv" ? { revision } : { revision, ...sorted(rest) };
    } catch (error) {
      if (error instanceof GrpcError) return { code: error.code, message: error.message };
      throw error;
    }
  }
}

/** Leases and what hangs on them come in no order. */
function sorted(answer: Record<string, unknown>): Record<string, unknown> {
  const order = (list: unknown): unknown =>
    Array.isArray(list) ? [...list].sort((a, b) => (short(a) < short(b) ? -1 : 1)) : list;
  return "leases" in answer || "grantedTtl" in answer
    ? Object.fromEntries(Object.entries(answer).map(([name, value]) => [name, order(value)]))
    : answer;
}
