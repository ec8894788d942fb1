/** The filled store on which the cases run: its keys, leases, watches and users, and the connections to it. */
import { assert } from "../../../base/assert.ts";
import { Prng } from "../../../base/prng.ts";
import { Login } from "../../../client/login.ts";
import { op } from "../../../client/txn.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import { PermissionType } from "../../../proto/gen/authpb.ts";
import { Auth, KV, Watch } from "../../../proto/gen/rpc.ts";
import type { Cluster, ClusterMember } from "../../cluster/cluster.ts";
import { PASSWORD, ROOT } from "../../cluster/credentials.ts";
import type { Capability } from "../../model/capabilities.ts";
import type { Caller, CostSettings } from "../../model/costs.ts";
import type { SystemUnderTest } from "../../run/launch/launch.ts";
import { Connection } from "./connection.ts";
import {
  check,
  conditionalPut,
  createWatches,
  grantLease,
  type KeyRange,
  keyAt,
  keysUnder,
  prefixRange,
  revisionOf,
  sendAll,
} from "./requests.ts";

/** What a store must offer to be filled in batches, with leases, and with users. */
export const BATCHES: readonly Capability[] = ["etcd-api", "txn.several-writes"];
export const LEASES: readonly Capability[] = [...BATCHES, "lease.grant", "lease.attach"];
export const USERS: readonly Capability[] = ["etcd-api", "auth.users", "auth.roles", "auth.login", "auth.permissions"];

/** The ordinary user, who has a role of the same name with rights on the plan's prefix. */
export const USER = "user";
/** The value of every key whose size does not matter. */
export const SMALL_VALUE: Uint8Array = new Uint8Array(16).fill(1);
/** Below etcd's limits for one transaction: 128 operations and 1.5 MiB. */
export const BATCH_KEYS = 100;

/** The owner must call `close`. Its methods reject with `GrpcError` or `WrongResponse`. */
export class FilledStore {
  readonly settings: CostSettings;
  readonly cluster: Cluster;
  /** The member that gets the requests: the leader or, in a store that has none, the first member. */
  readonly leader: ClusterMember;
  /** The value of the filled keys. */
  readonly value: Uint8Array;
  /** The range of the filled keys. No case changes them. */
  readonly keys: KeyRange;
  /** The revision of the first write of a filled key, and the one at which each had its first version. */
  firstRevision = 0;
  oldRevision = 0;
  /** The lease that has `settings.leaseKeys` keys. */
  largeLease = 0n;
  readonly leasedPrefix: string;
  /** Whether both builds have the capabilities, so that both stores get the same content and the same requests. */
  readonly offers: (requires: readonly Capability[]) => boolean;
  /** Whether the warm-up and the small requests beside jobs include keepalives. It must be the same for both stores. */
  sendsKeepalives = false;
  readonly #subject: SystemUnderTest;
  readonly #prng: Prng;
  readonly #connections = new Set<Connection>();
  readonly #logins: Readonly<Record<Caller, Login | null>> = {
    anonymous: null,
    user: new Login({ username: USER, password: PASSWORD }),
    root: new Login({ username: ROOT, password: PASSWORD }),
  };
  #isAuthEnabled = false;
  #term: number | undefined;
  #isClosed = false;
  #scratchPrefixes = 0;

  constructor(subject: SystemUnderTest, leader: ClusterMember, offers: (requires: readonly Capability[]) => boolean) {
    const { costs, keys, seed } = subject.plan;
    assert(costs !== undefined, "the plan has costs");
    this.settings = costs;
    this.cluster = subject.cluster;
    this.leader = leader;
    this.#subject = subject;
    this.offers = offers;
    this.#prng = new Prng(seed);
    this.value = this.randomValue(costs.valueBytes);
    this.keys = prefixRange(`${keys.prefix}keys/`);
    this.leasedPrefix = `${keys.prefix}leased/`;
  }

  /** One of the filled keys, for any index. */
  key(index: number): string {
    return keyAt(this.keys.key, index % this.settings.keys);
  }

  /** A prefix that has no keys yet. */
  scratch(): string {
    return `${keyAt(`${this.#subject.plan.keys.prefix}scratch/`, this.#scratchPrefixes++)}/`;
  }

  randomValue(bytes: number): Uint8Array {
    return Uint8Array.from({ length: bytes }, () => this.#prng.below(256));
  }

  connect(caller: Caller, { clientEndpoint: endpoint }: ClusterMember = this.leader): Connection {
    const { deadlineMs } = this.#subject.plan.clients;
    const { network } = this.#subject;
    const connection = new Connection({ endpoint, network, login: this.#logins[caller], deadlineMs });
    this.#connections.add(connection);
    if (this.#isClosed) connection.close();
    return connection;
  }

  /** Everything but the users, which `authenticateFor` adds. The watches stay open on keys that are never written. */
  async fill(): Promise<void> {
    const { leases, leaseKeys, watches } = this.settings;
    const connection = this.connect("anonymous");
    await this.requireSameTerm();
    await this.#fillKeys(connection);
    if (this.offers(LEASES)) {
      [this.largeLease = 0n] = await sendAll(leases, () => grantLease(connection));
      await putAll(connection, keysUnder(this.leasedPrefix, leaseKeys), SMALL_VALUE, this.largeLease);
    }
    if (this.offers(["watch.key", "watch.prefix"])) {
      const requests = keysUnder(this.scratch(), watches).map((key, i) => (i % 2 ? { key } : prefixRange(`${key}/`)));
      await createWatches(connection.stream(Watch.Watch), requests);
    }
    await this.#catchUp("anonymous");
  }

  /**
   * Enables or disables authentication as the caller needs it, and resolves with whether that was a change. The order
   * of the cases enables it only once.
   */
  async authenticateFor(caller: Caller): Promise<boolean> {
    const isWanted = caller !== "anonymous";
    if (isWanted === this.#isAuthEnabled) return false;
    const connection = this.connect(isWanted ? "anonymous" : "root");
    if (isWanted) await this.#addUsers(connection);
    await connection.call(isWanted ? Auth.AuthEnable : Auth.AuthDisable, {});
    connection.close();
    this.#isAuthEnabled = isWanted;
    await this.#catchUp(caller);
    return true;
  }

  /** After an election, the two builds would no longer get their requests in the same role. */
  async requireSameTerm(): Promise<void> {
    const connection = this.connect(this.#isAuthEnabled ? "root" : "anonymous");
    const { header } = await connection.call(KV.Range, { key: this.key(0) });
    connection.close();
    this.#term ??= header?.raftTerm;
    if (header?.raftTerm !== this.#term) throw new GrpcError(StatusCode.UNAVAILABLE, "there was an election");
  }

  /** Fails every request in flight, and every later one. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  /**
   * The writes are in random order. Old revisions then lie between live ones, as in a store that has been in use, and
   * a compaction cannot simply drop whole pages.
   */
  async #fillKeys(connection: Connection): Promise<void> {
    const { keys: count, versions } = this.settings;
    const keys = keysUnder(this.keys.key, count);
    const modRevisions = new Map<string, number>();
    const update = async (key: string): Promise<void> => {
      const response = await connection.call(KV.Txn, conditionalPut(key, this.value, modRevisions.get(key) ?? 0));
      check("succeeded", response.succeeded, true);
      modRevisions.set(key, revisionOf(response));
    };
    const write = async (some: readonly string[]): Promise<void> => {
      if (this.offers(BATCHES)) await putAll(connection, some, this.value);
      else await sendAll(some.length, (index) => update(some[index] as string));
    };
    const revision = async (): Promise<number> => revisionOf(await connection.call(KV.Range, { key: this.key(0) }));
    this.firstRevision = (await revision()) + 1;
    await write(this.#shuffled(keys));
    this.oldRevision = await revision();
    const rewrites = this.#shuffled(keys.flatMap((key) => Array<string>(versions - 1).fill(key)));
    for (const round of distinctRuns(rewrites)) await write(round);
  }

  #shuffled(keys: readonly string[]): readonly string[] {
    const ranked = keys.map((key) => ({ key, rank: this.#prng.float() }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ key }) => key);
  }

  /** Each user has a role with one permission. Only those who log in get a password, because hashing it is slow. */
  async #addUsers(connection: Connection): Promise<void> {
    const names = [ROOT, USER, ...keysUnder("other-", this.settings.users - 1)];
    const { prefix } = this.#subject.plan.keys;
    const forAll = (send: (name: string) => Promise<unknown>): Promise<unknown> =>
      sendAll(names.length, (index) => send(names[index] as string));
    const logsIn = (name: string): boolean => name === ROOT || name === USER;
    // Go etcd rebuilds the permissions of all users after each change, so the roles come first.
    await forAll(async (name) => {
      const perm = { permType: PermissionType.READWRITE, ...prefixRange(logsIn(name) ? prefix : `${prefix}${name}/`) };
      await connection.call(Auth.RoleAdd, { name });
      await connection.call(Auth.RoleGrantPermission, { name, perm });
    });
    await forAll(async (name) => {
      const credentials = logsIn(name) ? { password: PASSWORD } : { options: { noPassword: true } };
      await connection.call(Auth.UserAdd, { name, ...credentials });
      await connection.call(Auth.UserGrantRole, { user: name, role: name });
    });
  }

  /** A linearizable read returns once its member has applied all earlier writes. */
  async #catchUp(caller: Caller): Promise<void> {
    for (const member of new Set([this.leader, ...this.cluster.members])) {
      const connection = this.connect(caller, member);
      await connection.call(KV.Range, { key: this.key(0) });
      connection.close();
    }
  }
}

/** Writes distinct keys in batches. */
export async function putAll(
  connection: Connection,
  keys: readonly string[],
  value: Uint8Array,
  lease = 0n,
  clients?: number,
): Promise<void> {
  const putBatch = async (batch: number): Promise<void> => {
    const success = keys
      .slice(batch * BATCH_KEYS, (batch + 1) * BATCH_KEYS)
      .map((key) => op.put({ key, value, lease }));
    const { responses } = await connection.call(KV.Txn, { success });
    check("the number of responses", responses.length, success.length);
  };
  await sendAll(Math.ceil(keys.length / BATCH_KEYS), putBatch, clients);
}

/** Splits a sequence wherever a key repeats, because a transaction may write each key only once. */
function* distinctRuns(keys: readonly string[]): Generator<readonly string[]> {
  let run = new Set<string>();
  for (const key of keys) {
    if (run.has(key)) {
      yield [...run];
      run = new Set();
    }
    run.add(key);
  }
  yield [...run];
}
