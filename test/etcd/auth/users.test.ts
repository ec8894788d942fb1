/** Tests users, roles and permissions against etcd's rules, and their persistence across restarts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyRanges } from "../../../src/etcd/auth/key-ranges.ts";
import { type Permission, Users } from "../../../src/etcd/auth/users.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { ETCD_ERRORS, type EtcdError } from "../../../src/etcd/errors.ts";
import { keyRange } from "../../../src/etcd/mvcc/key.ts";
import { PermissionType, Role, User } from "../../../src/proto/gen/authpb.ts";
import fc from "../../support/fast-check.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text);
const HASH = bytes("$2a$10$hash");

function permission(permType: PermissionType, key: string, rangeEnd = ""): Permission {
  return { permType, key: bytes(key), rangeEnd: bytes(rangeEnd) };
}

/**
 * Returns an auth store with auth enabled, the user `root`, and the user `user`, whose role `role` has `permissions`.
 */
function withAuthEnabled(...permissions: readonly Permission[]): Users {
  const users = new Users(new MemoryBuckets());
  const steps = [
    users.addUser("root", HASH),
    users.grantRole("root", "root"),
    users.addUser("user", HASH),
    users.addRole("role"),
    users.grantRole("user", "role"),
    ...permissions.map((each) => users.grantPermission("role", each)),
    users.enable(),
  ];
  assert.deepEqual(new Set(steps), new Set([null]));
  return users;
}

function checkAccess(users: Users, name: string, access: "read" | "write", key: string, end = ""): EtcdError | null {
  return users.check({ username: name, authRevision: users.revision }, access, keyRange(bytes(key), bytes(end)));
}

test("enabling auth requires a root user with the root role, which cannot be removed while auth is enabled", () => {
  const users = new Users(new MemoryBuckets());
  assert.equal(users.enable(), ETCD_ERRORS.rootUserMissing);
  users.addUser("root", HASH);
  assert.equal(users.enable(), ETCD_ERRORS.rootRoleMissing);
  assert.equal(users.grantRole("root", "root"), null, "the role root need not exist");
  const { revision } = users;
  assert.equal(users.enable(), null);
  assert.equal(users.enable(), null, "again");
  assert.equal(users.revision, revision, "enabling auth changes no permission");
  users.addRole("root");
  for (const error of [users.deleteUser("root"), users.deleteRole("root"), users.revokeRole("root", "root")])
    assert.equal(error, ETCD_ERRORS.invalidAuthManagement);
  const before = users.revision;
  users.disable();
  users.disable();
  assert.equal(users.revision, before + 1);
  assert.equal(users.deleteUser("root"), null);
});

test("invalid changes fail with etcd's errors and do not advance the auth revision", () => {
  const users = withAuthEnabled();
  const { revision } = users;
  const read = permission(PermissionType.READ, "a");
  const cases: readonly (readonly [EtcdError | null, EtcdError])[] = [
    [users.addUser("", HASH), ETCD_ERRORS.userEmpty],
    [users.addUser("user", HASH), ETCD_ERRORS.userExists],
    [users.addUser("u".repeat(1001), HASH), ETCD_ERRORS.requestTooLarge],
    [users.deleteUser("unknown"), ETCD_ERRORS.userNotFound],
    [users.changePassword("unknown", HASH), ETCD_ERRORS.userNotFound],
    [users.grantRole("unknown", "role"), ETCD_ERRORS.userNotFound],
    [users.grantRole("user", "none"), ETCD_ERRORS.roleNotFound],
    [users.revokeRole("unknown", "role"), ETCD_ERRORS.userNotFound],
    [users.revokeRole("user", "none"), ETCD_ERRORS.roleNotGranted],
    [users.addRole(""), ETCD_ERRORS.roleEmpty],
    [users.addRole("role"), ETCD_ERRORS.roleExists],
    [users.deleteRole("none"), ETCD_ERRORS.roleNotFound],
    [users.grantPermission("role", null), ETCD_ERRORS.permissionNotGiven],
    [users.grantPermission("none", read), ETCD_ERRORS.roleNotFound],
    [users.grantPermission("role", permission(PermissionType.READ, "")), ETCD_ERRORS.invalidAuthManagement],
    [users.grantPermission("role", permission(PermissionType.READ, "b", "a")), ETCD_ERRORS.invalidAuthManagement],
    [users.revokePermission("none", read), ETCD_ERRORS.roleNotFound],
    [users.revokePermission("role", read), ETCD_ERRORS.permissionNotGranted],
  ];
  for (const [actual, expected] of cases) assert.equal(actual, expected);
  assert.equal(users.revision, revision);
});

test("a user has exactly the union of its roles' permissions", () => {
  const users = withAuthEnabled(
    permission(PermissionType.READ, "a", "c"),
    permission(PermissionType.READWRITE, "c", "e"),
    permission(PermissionType.WRITE, "x", "\0"),
  );
  for (const [access, key, end] of [
    ["read", "a", "e"],
    ["read", "b", ""],
    ["write", "c", "e"],
    ["write", "x", "\0"],
    ["write", "z", ""],
  ] as const)
    assert.equal(checkAccess(users, "user", access, key, end), null, `${access} ${key} ${end}`);
  for (const [access, key, end] of [
    ["read", "a", "f"],
    ["read", "x", ""],
    ["write", "b", ""],
    ["write", "c", "\0"],
    ["read", "\0", "\0"],
  ] as const)
    assert.equal(checkAccess(users, "user", access, key, end), ETCD_ERRORS.permissionDenied, `${access} ${key} ${end}`);
  assert.equal(checkAccess(users, "root", "write", "\0", "\0"), null);
  assert.equal(checkAccess(users, "unknown", "read", "a"), ETCD_ERRORS.permissionDenied);
  // A grant for the same key range replaces the earlier permission.
  users.grantPermission("role", permission(PermissionType.WRITE, "a", "c"));
  assert.equal(checkAccess(users, "user", "read", "b"), ETCD_ERRORS.permissionDenied);
  users.deleteRole("role");
  assert.equal(checkAccess(users, "user", "write", "c"), ETCD_ERRORS.permissionDenied);
  assert.deepEqual(users.user("user")?.roles, []);
});

test("anonymous callers and callers with an old auth revision are rejected while auth is enabled", () => {
  const users = withAuthEnabled(permission(PermissionType.READ, "a"));
  const a = keyRange(bytes("a"), bytes(""));
  const before = { username: "user", authRevision: users.revision };
  assert.equal(users.check({ username: "", authRevision: 0 }, "read", a), ETCD_ERRORS.userEmpty);
  assert.equal(users.check(before, "read", a), null);
  users.addRole("other");
  assert.equal(users.check(before, "read", a), ETCD_ERRORS.authOldRevision);
  users.disable();
  assert.equal(
    users.check({ username: "", authRevision: 0 }, "write", a),
    null,
    "nothing is checked once auth is disabled",
  );
});

test("tokens are revoked on a password change, on user deletion, and when auth is disabled", () => {
  const users = withAuthEnabled();
  const notifications: unknown[] = [];
  users.watch({ loggedIn: (...login) => notifications.push(login), loggedOut: (name) => notifications.push(name) });
  users.addUser("certified", null);
  assert.equal(users.logIn("certified", "t"), ETCD_ERRORS.authFailed);
  assert.equal(users.logIn("unknown", "t"), ETCD_ERRORS.authFailed);
  users.logIn("user", "token.5");
  users.changePassword("user", HASH);
  users.deleteUser("user");
  users.disable();
  assert.equal(users.logIn("root", "t"), ETCD_ERRORS.authNotEnabled);
  assert.deepEqual(notifications, [["user", "token.5"], "user", "user", null]);
});

const name = fc.constantFrom("root", "a", "é", "\u{1F600}", "b");
const key = fc.constantFrom("a", "b", "bb", "c", "\0");
const change = fc.oneof(
  fc.tuple(fc.constant("addUser" as const), name, fc.constantFrom(HASH, null)),
  fc.tuple(fc.constantFrom("addRole", "deleteUser", "deleteRole", "enable", "disable"), name, fc.constant(null)),
  fc.tuple(fc.constantFrom("grantRole", "revokeRole"), name, name),
  fc.tuple(
    fc.constantFrom("grantPermission", "revokePermission"),
    name,
    fc.tuple(fc.constantFrom(PermissionType.READ, PermissionType.WRITE, PermissionType.READWRITE), key, key),
  ),
);

test("users, roles and the auth revision survive a restart", async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 60 }), (changes) => {
      const buckets = new MemoryBuckets();
      const users = new Users(buckets);
      for (const [what, who, detail] of changes) {
        const given = Array.isArray(detail) ? permission(...(detail as [PermissionType, string, string])) : detail;
        (users[what as "grantRole"] as (...given: unknown[]) => unknown)(who, given);
      }
      const again = new Users(null);
      again.addUser("forgotten", null);
      again.load(buckets);
      assert.deepEqual(contents(again), contents(users));
    }),
  );
});

function contents(users: Users): unknown {
  return {
    enabled: users.isEnabled,
    revision: users.revision,
    users: users.userNames.map((each) => Buffer.from(User.encode(users.user(each) ?? User.create({}))).toString("hex")),
    roles: users.roleNames.map((name) => {
      const role = Role.create({ name: bytes(name), keyPermission: users.permissionsOf(name) ?? [] });
      return Buffer.from(Role.encode(role)).toString("hex");
    }),
  };
}

test("KeyRanges covers a range exactly if it covers each of its keys", async () => {
  const edge = fc.integer({ min: 0, max: 8 });
  const range = fc.record({ from: edge, to: fc.option(edge) });
  const named = ({ from, to }: { from: number; to: number | null }): { from: string; to: string | null } => ({
    from: String(from),
    to: to === null ? null : String(to),
  });
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 6 }), range, (ranges, query) => {
      fc.pre(query.to === null || query.from < query.to);
      // Key 9 is above all range ends, so it represents all higher keys.
      const has = ({ from, to }: typeof query, at: number): boolean => from <= at && (to === null || at < to);
      const keys = Array.from({ length: 10 }, (_, at) => at).filter((at) => has(query, at));
      const expected = keys.every((at) => ranges.some((each) => has(each, at)));
      assert.equal(new KeyRanges(ranges.map(named)).cover(named(query)), expected);
    }),
    { numRuns: 1_000 },
  );
});

test("an inverted range is denied where Go etcd denies it, but never when a log entry is applied", () => {
  const isAllowed = (keys: string, from: string, to: string, username = "user"): boolean => {
    const users = withAuthEnabled(...[...keys].map((key) => permission(PermissionType.READ, key)));
    assert.equal(checkAccess(users, username, "read", from, to), null);
    return users.checkInverted({ username, authRevision: users.revision }, "read", { from, to }) === null;
  };
  assert.equal(isAllowed("m", "m", "a"), true);
  assert.equal(isAllowed("cm", "m", "a"), false);
  assert.equal(isAllowed("cm", "m", "d"), true);
  assert.equal(isAllowed("cmx", "m", "a"), true);
  assert.equal(isAllowed("cm", "m", "a", "root"), true);
});

test("a user's merged permissions are not computed again when other users and roles change", () => {
  const users = withAuthEnabled(permission(PermissionType.READ, "a"));
  const permitted = (): unknown => users.permitted({ username: "user", authRevision: users.revision }, "read");
  const before = permitted();
  assert.ok(before instanceof KeyRanges);
  users.addUser("other", null);
  users.addRole("other");
  users.grantRole("other", "other");
  users.grantPermission("other", permission(PermissionType.READ, "b"));
  users.deleteRole("other");
  users.deleteUser("other");
  assert.equal(permitted(), before);
});

test("names are listed in the order of their UTF-8 bytes", () => {
  const users = new Users(null);
  for (const name of ["\u{10000}", "\uffee", "a"]) users.addRole(name);
  assert.deepEqual(users.roleNames, ["a", "\uffee", "\u{10000}"]);
});
