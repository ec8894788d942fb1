/** Users, logins and permissions in a cluster: every member enforces the same rules from replicated state. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import type { TraceFields } from "../../../src/env/trace.ts";
import { AuditLog } from "../../../src/etcd/auth/audit.ts";
import { JwtTokens } from "../../../src/etcd/auth/jwt/tokens.ts";
import { SimpleTokens } from "../../../src/etcd/auth/tokens.ts";
import { encodeMember } from "../../../src/etcd/cluster/member-codec.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../../../src/etcd/errors.ts";
import { ANONYMOUS, type Caller, SERVER_CALLER } from "../../../src/etcd/model.ts";
import { type AuthChange, AuthService } from "../../../src/etcd/service/auth.ts";
import { AuthInfo, type Credentials } from "../../../src/etcd/service/auth-info.ts";
import type { PendingResult } from "../../../src/etcd/service/kv.ts";
import { LeaseService } from "../../../src/etcd/service/lease.ts";
import { PermissionType } from "../../../src/proto/gen/authpb.ts";
import {
  AuthenticateRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  WatchCreateRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { TestCall } from "../../support/callers.ts";
import { ELECTION_MS, MemberCluster, memberOf, type TestNode } from "../../support/members.ts";

const CALL = new TestCall();
const bytes = (text: string): Uint8Array => Buffer.from(text);
const put = (key: string, more: Partial<PutRequest> = {}): PutRequest =>
  PutRequest.create({ key: bytes(key), ...more });
const range = (key: string, rangeEnd = ""): RangeRequest =>
  RangeRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd) });

interface AuthNode {
  readonly node: TestNode;
  readonly auth: AuthService;
  readonly callers: AuthInfo;
  readonly log: (readonly [string, TraceFields | undefined])[];
}

/**
 * Three members with the users "root" and "user". "user" may read and write the prefix "a", and read the prefix "b".
 */
class World {
  readonly cluster: MemberCluster;
  readonly leases: readonly LeaseService[];
  members: readonly AuthNode[] = [];

  constructor(cluster: MemberCluster) {
    this.cluster = cluster;
    const options = { clock: this.cluster.clock, electionMs: ELECTION_MS, checkQuota: () => null };
    this.leases = this.cluster.nodes.map(({ member }) => new LeaseService(member, options));
  }

  static async start(cluster: MemberCluster = new MemberCluster(3)): Promise<World> {
    const world = new World(cluster);
    await cluster.serving();
    world.members = cluster.nodes.map((node) => world.withAuth(node));
    const [{ auth }] = world.members as [AuthNode];
    for (const name of ["root", "user"])
      await world.done(auth.addUser(AuthUserAddRequest.create({ name, password: `${name}'s` }), ANONYMOUS, CALL));
    const changes: readonly AuthChange[] = [
      { authRoleAdd: { name: "role" } },
      { authUserGrantRole: { user: "root", role: "root" } },
      { authUserGrantRole: { user: "user", role: "role" } },
      { authRoleGrantPermission: { name: "role", perm: { permType: PermissionType.READWRITE, ...keys("a", "b") } } },
      { authRoleGrantPermission: { name: "role", perm: { permType: PermissionType.READ, ...keys("b", "c") } } },
      { authEnable: {} },
    ];
    for (const change of changes) await world.done(auth.change(change, ANONYMOUS, CALL));
    return world;
  }

  withAuth(node: TestNode): AuthNode {
    const { member } = node;
    const tokens = new SimpleTokens(this.cluster.clock, 300_000, () => member.users.revision);
    member.users.watch(tokens);
    let logins = 0;
    const log: AuthNode["log"] = [];
    const write = (message: string, fields?: TraceFields): void => void log.push([message, fields]);
    const auth = new AuthService(member, {
      audit: new AuditLog({ debug: write, info: write, warn: write, error: write }, this.cluster.clock),
      // A fake hash: real bcrypt takes wall-clock time, which the manual clock cannot advance.
      passwords: {
        hash: async (password) => `hash of ${password}`,
        matches: async (password, hashed) => Buffer.from(hashed).toString() === `hash of ${password}`,
      },
      newToken: () => `login${logins++}at${node.id}`,
    });
    return { node, auth, callers: new AuthInfo(member, tokens, true), log };
  }

  async answer<Response extends object>(pending: PendingResult<Response>): Promise<Response | EtcdError> {
    const answer = await this.cluster.responseTo<unknown>(pending);
    return (typeof answer === "function" ? answer() : answer) as Response | EtcdError;
  }

  async done<Response extends object>(pending: PendingResult<Response>): Promise<Response> {
    const answer = await this.answer(pending);
    if (isEtcdError(answer)) assert.fail(answer.message);
    return answer;
  }

  async logIn({ auth }: Pick<AuthNode, "auth">, name: string, password = `${name}'s`): Promise<Credentials> {
    const { token } = await this.done(auth.authenticate(AuthenticateRequest.create({ name, password }), CALL));
    return { metadata: new Map([["token", token]]), commonName: null };
  }
}

const keys = (key: string, rangeEnd: string): { key: Uint8Array; rangeEnd: Uint8Array } => ({
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});

test("a token from one member is valid on all, and each enforces the user's permissions", async () => {
  const world = await World.start();
  const [first, ...others] = world.members as [AuthNode, ...AuthNode[]];
  const login = await world.logIn(first, "user");
  for (const { node, callers } of [first, ...others]) {
    assert.equal(
      await world.answer((async () => (await callers.authorize(login, "user")) ?? {})()).then(isEtcdError),
      false,
    );
    const caller = callers.of(login);
    const { requests } = node;
    await world.done(requests.put(put("a1"), caller));
    await world.done(requests.range(range("a", "c"), caller));
    for (const refused of [
      requests.put(put("b1"), caller),
      requests.range(range("a", "d"), caller),
      requests.deleteRange(DeleteRangeRequest.create(keys("a", "c")), caller),
      requests.txn(txn({ compare: "x" }), caller),
      requests.txn(txn({ success: "b1" }), caller),
      requests.txn(txn({ failure: "b1" }), caller),
      requests.txn(txn({ nested: "b1" }), caller),
    ])
      assert.equal(await world.answer<object>(refused), ETCD_ERRORS.permissionDenied);
    for (const unknown of [requests.put(put("a1")), requests.range(range("a"))])
      assert.equal(await world.answer<object>(unknown), ETCD_ERRORS.userEmpty);
  }
  await world.cluster.stop();
});

/** A transaction on keys with the prefix "a", except where `other` overrides a key. */
function txn(other: { compare?: string; success?: string; failure?: string; nested?: string }): TxnRequest {
  const puts = (key: string): TxnRequest["success"] => [{ request: { kind: "requestPut", value: put(key) } }];
  const nested = TxnRequest.create({ failure: puts(other.nested ?? "a2") });
  return TxnRequest.create({
    compare: [{ key: bytes(other.compare ?? "a1"), result: 0, target: 0, targetUnion: null, rangeEnd: bytes("") }],
    success: [...puts(other.success ?? "a1"), { request: { kind: "requestTxn", value: nested } }],
    failure: puts(other.failure ?? "a1"),
  });
}

test("a revoked permission also rejects a request that was sent before and is applied after", async () => {
  const world = await World.start();
  const [first] = world.members as [AuthNode];
  const caller = { ...first.callers.of(await world.logIn(first, "user")) };
  const root = first.callers.of(await world.logIn(first, "root"));
  const revoked = first.auth.change({ authRoleRevokePermission: { role: "role", ...keys("a", "b") } }, root, CALL);
  const late = first.node.requests.put(put("a1"), caller);
  await world.done(revoked);
  assert.equal(await world.answer(late), ETCD_ERRORS.authOldRevision);
  const now = first.callers.of(await world.logIn(first, "user"));
  assert.equal(await world.answer(first.node.requests.put(put("a1"), now)), ETCD_ERRORS.permissionDenied);
  await world.cluster.stop();
});

test("revoking, renewing or attaching to a lease requires write permission on all its keys", async () => {
  const world = await World.start();
  const [leases] = world.leases as [LeaseService];
  const [first] = world.members as [AuthNode];
  const { requests } = first.node;
  const caller = first.callers.of(await world.logIn(first, "user"));
  const { id } = await world.done(leases.grant({ id: 5n, ttl: 10 }));
  await world.done(requests.put(put("b1", { lease: id }), SERVER_CALLER));
  for (const refused of [
    leases.revoke({ id }, caller),
    leases.keepAlive({ id }, caller),
    requests.put(put("a1", { lease: id }), caller),
  ])
    assert.equal(await world.answer<object>(refused), ETCD_ERRORS.permissionDenied);
  assert.equal(
    (await world.done(leases.timeToLive({ id, keys: true }, caller))).keys.length,
    1,
    "the user may read the attached key",
  );
  await world.done(requests.put(put("c", { lease: id }), SERVER_CALLER));
  assert.equal(typeof (await leases.list(caller)), "function", "the list is built lazily");
  for (const refused of [leases.timeToLive({ id, keys: true }, caller), leases.list(caller)])
    assert.equal(await world.answer<object>(refused), ETCD_ERRORS.permissionDenied);
  await world.done(leases.timeToLive({ id, keys: false }, caller));
  // Lease expiry needs no permission.
  const store = first.node.member.store;
  const before = store.revision;
  await world.cluster.until(() => store.revision > before, "the lease ends");
  await world.cluster.stop();
});

test("a JWT stream that was opened while auth was disabled may create watches once auth is enabled", async () => {
  const world = await World.start();
  const [{ auth, node }] = world.members as [AuthNode];
  const key = { method: "HS256", privateKey: bytes("secret"), publicKey: null } as const;
  const tokens = new JwtTokens({ ...key, ttlMs: 60_000, wallMs: () => 0 });
  const token = (await tokens.issue({ username: "root", authRevision: 100 })) as string;
  const stream: Credentials = { metadata: new Map([["token", token]]), commonName: null };
  const callers = new AuthInfo(node.member, tokens);
  await world.done(auth.change({ authDisable: {} }, SERVER_CALLER, CALL));
  assert.equal(await callers.authorize(stream, null), null);
  await world.done(auth.change({ authEnable: {} }, SERVER_CALLER, CALL));
  assert.equal(callers.authorizeWatch(stream, WatchCreateRequest.create(keys("a", "b"))), null);
});

test("rejected calls get etcd's specific error, before and after login", async () => {
  const world = await World.start();
  const [{ auth, callers }] = world.members as [AuthNode];
  const rejection = (name: string, password: string): Promise<unknown> =>
    world.answer(auth.authenticate(AuthenticateRequest.create({ name, password }), CALL));
  assert.equal(await rejection("user", "root's"), ETCD_ERRORS.authFailed);
  assert.equal(await rejection("unknown", ""), ETCD_ERRORS.authFailed);
  const login = await world.logIn({ auth }, "user");
  const watched = (key: string, end = ""): EtcdError | null =>
    callers.authorizeWatch(login, WatchCreateRequest.create(keys(key, end)));
  assert.deepEqual([watched("a", "c"), watched("a", "\0")], [null, ETCD_ERRORS.permissionDenied]);
  const forged: Credentials = { metadata: new Map([["authorization", "Bearer x.1"]]), commonName: null };
  assert.equal(callers.authorize(forged, null), ETCD_ERRORS.invalidAuthToken);
  assert.equal(callers.authorize({ metadata: new Map(), commonName: null }, "user"), ETCD_ERRORS.userEmpty);
  assert.equal(callers.authorize(login, "root"), ETCD_ERRORS.permissionDenied);
  const certified: Credentials = { metadata: new Map(), commonName: "root" };
  assert.equal(callers.authorize(certified, "root"), null);
  const asUser = callers.of(login);
  assert.deepEqual((await world.done(auth.user("user", asUser))).roles, ["role"]);
  assert.equal((await world.done(auth.role("role", asUser))).perm.length, 2);
  for (const refused of [
    auth.user("root", asUser),
    auth.role("root", asUser),
    auth.users(asUser),
    auth.roles(asUser),
    auth.change({ authDisable: {} }, asUser, CALL),
    auth.addUser(AuthUserAddRequest.create({ name: "x", password: "x" }), asUser, CALL),
  ])
    assert.equal(await world.answer<object>(refused), ETCD_ERRORS.permissionDenied);
  const root: Caller = callers.of(certified);
  await world.done(
    auth.changePassword(AuthUserChangePasswordRequest.create({ name: "user", password: "new" }), root, CALL),
  );
  assert.equal(callers.authorize(login, null), ETCD_ERRORS.invalidAuthToken, "the old token is invalid");
  assert.equal(await rejection("user", "user's"), ETCD_ERRORS.authFailed);
  await world.logIn({ auth }, "user", "new");
  await world.cluster.stop();
});

test("a restarted member keeps users and permissions, but simple tokens need a new login", async () => {
  const world = await World.start();
  const [first] = world.members as [AuthNode];
  const login = await world.logIn(first, "user");
  world.cluster.restart(first.node);
  await world.cluster.serving();
  const { callers, node } = world.withAuth(first.node);
  assert.deepEqual([node.member.users.isEnabled, node.member.users.userNames], [true, ["root", "user"]]);
  assert.equal(
    await world.answer((async () => (await callers.authorize(login, null)) ?? {})()),
    ETCD_ERRORS.invalidAuthToken,
  );
  await world.cluster.stop();
});

/** Returns the leader, and a follower that is isolated after it has applied the logins of "root" and "user". */
async function withLagging(world: World) {
  const leading = world.members.find(({ node }) => node === world.cluster.leader()) as AuthNode;
  const index = world.members.findIndex((each) => each !== leading);
  const [root, user] = [await world.logIn(leading, "root"), await world.logIn(leading, "user")];
  const lagging = world.members[index] as AuthNode;
  await world.cluster.until(() => lagging.callers.authorize(user, null) === null, "the follower knows the logins");
  world.cluster.isolate(lagging.node);
  return { leading, lagging, leases: world.leases[index] as LeaseService, root, user };
}

test("a token invalidated by a password change is rejected by a lagging member", async () => {
  const world = await World.start();
  const { leading, lagging, leases, root, user } = await withLagging(world);
  for (const name of ["user", "root"]) {
    const request = AuthUserChangePasswordRequest.create({ name, password: "new" });
    await world.done(leading.auth.changePassword(request, leading.callers.of(root), CALL));
  }
  const { node, auth, callers } = lagging;
  assert.equal(callers.authorize(user, null), null, "the follower has not applied the change");
  const [asUser, asRoot] = [callers.of(user), callers.of(root)];
  const calls = {
    range: node.requests.range(range("a"), asUser),
    sorted: node.requests.rangeStream({ ...range("a", "b"), sortTarget: 2 }, asUser),
    stream: node.requests.rangeStream(range("a", "b"), asUser),
    txn: node.requests.txn(
      TxnRequest.create({ success: [{ request: { kind: "requestRange", value: range("a") } }] }),
      asUser,
    ),
    lease: leases.timeToLive({ id: 5n, keys: true }, asUser),
    user: auth.user("user", asUser),
    role: auth.role("role", asUser),
    users: auth.users(asRoot),
    admin: Promise.resolve(callers.authorize(root, "root", true)).then((rejection) => rejection ?? {}),
  };
  world.cluster.heal();
  for (const [name, call] of Object.entries(calls))
    assert.equal(await world.answer<object>(call), ETCD_ERRORS.invalidAuthToken, name);
  await world.cluster.stop();
});

test("a member that does not have the cluster's users yet admits no caller", async () => {
  const world = await World.start();
  const { member } = world.cluster.join(4);
  const rejection = new AuthInfo(member).authorize({ metadata: new Map(), commonName: null }, "root");
  assert.equal(member.users.isEnabled, false);
  const context = encodeMember(memberOf(4n as MemberId));
  const added = world.cluster.leader()?.member.changeMembers({ kind: "add-voter", member: 4n as MemberId }, context);
  assert.equal(await world.cluster.responseTo(added), null);
  assert.equal(await world.cluster.responseTo(rejection), ETCD_ERRORS.userEmpty);
  await world.cluster.stop();
});

test("every member logs each change, and the member that was called logs failures, without secrets", async () => {
  const world = await World.start();
  const [first, second] = world.members as [AuthNode, AuthNode];
  const root = first.callers.of(await world.logIn(first, "root"));
  const change = AuthUserChangePasswordRequest.create({ name: "user", password: "secret" });
  await world.done(first.auth.changePassword(change, root, CALL));
  await world.cluster.until(() => second.log.length === 9, "the other member applies the change");
  assert.deepEqual(second.log, first.log);
  assert.deepEqual(second.log.slice(-3), [
    [
      "granted/updated a permission to a user",
      { "role-name": "role", "permission-name": "READ", key: "b", "range-end": "c", "requested-by": "" },
    ],
    ["enabled authentication", { "requested-by": "" }],
    ["changed a password of a user", { "user-name": "user", "requested-by": "root" }],
  ]);
  const logIn = (name: string): Promise<unknown> => first.auth.authenticate({ name, password: "secret?" }, CALL);
  await world.cluster.responseTo(Promise.all(Array.from({ length: 100 }, () => logIn("x".repeat(10_000)))));
  await world.answer(first.auth.changePassword(change, ANONYMOUS, CALL));
  await world.cluster.advance(1_000);
  await world.cluster.responseTo(logIn("user"));
  const failures = first.log.slice(9);
  assert.equal(failures.length, 10 + 2);
  assert.equal(failures[0]?.[1]?.["user"], `${"x".repeat(256)}...`);
  assert.equal(failures[10]?.[1]?.["error"], ETCD_ERRORS.userEmpty.message);
  assert.deepEqual(failures[11], [
    "invalid authentication was requested",
    { user: "user", "remote-addr": CALL.remote, error: ETCD_ERRORS.authFailed.message, "left out before": 90 },
  ]);
  assert.doesNotMatch(JSON.stringify(first.log), /secret|aGFzaC|login\d/);
  await world.cluster.stop();
});

test("a password hash that is not base64 is refused, and the old password stays", async () => {
  const world = await World.start();
  const [first] = world.members as [AuthNode];
  const root = first.callers.of(await world.logIn(first, "root"));
  const set = (name: string, hashedPassword: string): Promise<object> =>
    world.answer(first.auth.changePassword({ name, password: "", hashedPassword }, root, CALL));
  assert.equal(await set("user", "$2a$04$abcde"), ETCD_ERRORS.noPasswordUser);
  assert.equal(await set("other", "abc"), ETCD_ERRORS.userNotFound);
  await world.logIn(first, "user");
  await set("user", `${Buffer.from("hash of new").toString("base64")}\n`);
  await world.logIn(first, "user", "new");
  await world.cluster.stop();
});

test("a user's right to a lease follows later keys and permissions, also through a snapshot and a restart", async () => {
  const cluster = new MemberCluster(3, { member: { snapshotCount: 20, catchUpEntries: 10 } });
  const world = await World.start(cluster);
  const { leading, lagging, leases, root } = await withLagging(world);
  const [{ node }, asRoot, id] = [lagging, leading.callers.of(root), 7n];
  const write = (key: string, lease: bigint) => world.done(leading.node.requests.put(put(key, { lease }), asRoot));
  const assertDenied = async (service: LeaseService, isDenied: boolean): Promise<void> => {
    const { appliedIndex } = leading.node.member.status;
    await cluster.until(() => node.member.status.appliedIndex >= appliedIndex, "the follower has caught up");
    const user = { username: "user", authRevision: node.member.users.revision };
    for (const pending of [
      service.keepAlive({ id }, user),
      service.timeToLive({ id, keys: true }, user),
      service.list(user),
      node.requests.put(put("a", { lease: id }), user),
      ...(isDenied ? [service.revoke({ id }, user)] : []),
    ]) {
      if (isDenied) assert.equal(await world.answer<object>(pending), ETCD_ERRORS.permissionDenied);
      else await world.done<object>(pending);
    }
  };
  cluster.heal();
  await world.done(leases.grant({ id, ttl: 600 }));
  await write("a", id);
  await assertDenied(leases, false);

  cluster.isolate(node);
  const snapshots = cluster.snapshotsDelivered;
  for (let count = 0; count < 100; count++) await write("x", id);
  cluster.heal();
  await assertDenied(leases, true);
  assert.ok(cluster.snapshotsDelivered > snapshots);

  cluster.restart(node);
  const options = { clock: cluster.clock, electionMs: ELECTION_MS, checkQuota: () => null };
  const restarted = new LeaseService(node.member, options);
  await assertDenied(restarted, true);
  const perm = { permType: PermissionType.READWRITE, ...keys("x", "") };
  await world.done(leading.auth.change({ authRoleGrantPermission: { name: "role", perm } }, asRoot, CALL));
  await assertDenied(restarted, false);
  await world.done(leading.auth.change({ authRoleRevokePermission: { role: "role", ...keys("x", "") } }, asRoot, CALL));
  await assertDenied(restarted, true);
  await write("x", 0n);
  await assertDenied(restarted, false);
  await cluster.stop();
});
