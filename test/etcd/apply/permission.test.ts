/** Compares the permission check of a lease with a check of each of its keys, and counts its work. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { authorizeLease } from "../../../src/etcd/apply/permission.ts";
import { Users } from "../../../src/etcd/auth/users.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { Leases } from "../../../src/etcd/lease/leases.ts";
import { ANONYMOUS, type Caller } from "../../../src/etcd/model.ts";
import { PermissionType } from "../../../src/proto/gen/authpb.ts";

const KEYS = ["a", "a\0", "b", "c", "d"];
const RANGES = [
  ["a", ""],
  ["a", "b"],
  ["b", "c"],
  ["c", "\0"],
] as const;
const TYPES = [PermissionType.READ, PermissionType.WRITE, PermissionType.READWRITE];
const NAMES = ["one", "two"];
const IDS = [1n, 2n];

function changeUsers(users: Users, rng: Prng): void {
  const [user, role, [from, to]] = [rng.pick(NAMES), rng.pick(NAMES), rng.pick(RANGES)];
  const permission = { permType: rng.pick(TYPES), key: Buffer.from(from), rangeEnd: Buffer.from(to) };
  const additions = [
    () => users.addUser(user, null),
    () => users.addRole(role),
    () => users.grantRole(user, role),
    () => users.grantPermission(role, permission),
  ];
  const removals = [
    () => users.deleteUser(user),
    () => users.deleteRole(role),
    () => users.revokeRole(user, role),
    () => users.revokePermission(role, permission),
  ];
  rng.pick(rng.below(5) === 0 ? removals : additions)();
}

function callersAt(authRevision: number): readonly Caller[] {
  return [
    ...NAMES.map((username) => ({ username, authRevision })),
    { username: "one", authRevision: authRevision - 1 },
    { username: "one", authRevision, isRevoked: true },
    ANONYMOUS,
  ];
}

test("a lease is permitted exactly if each of its committed keys is, while keys, users and roles change", () => {
  const [rng, buckets] = [new Prng(1), new MemoryBuckets()];
  const [users, leases] = [new Users(buckets), new Leases(buckets)];
  users.addUser("root", null);
  users.grantRole("root", "root");
  users.enable();
  for (const id of IDS) leases.grant(id, 60);
  const staged = new Map<string, bigint>();
  let committed = new Map(staged);
  const outcomes = new Set<unknown>();
  const compare = (reference: Users, caller: Caller, access: "read" | "write", id: bigint): void => {
    const keys = KEYS.filter((key) => committed.get(key) === id);
    const errors = keys.map((key) => reference.check(caller, access, { from: key, to: `${key}\0` }));
    const expected = errors.find((error) => error !== null) ?? null;
    assert.equal(authorizeLease({ users, leases }, caller, access, id), expected);
    if (keys.length > 2) outcomes.add(expected);
  };
  for (let step = 0; step < 1000; step++) {
    changeUsers(users, rng);
    if (step % 50 === 0) users.load(buckets);
    const [key, lease] = [rng.pick(KEYS), rng.pick([0n, ...IDS])];
    leases.stage(key, lease);
    staged.set(key, lease);
    if (rng.below(3) === 0) {
      leases.commit();
      committed = new Map(staged);
    }
    const uncached = new Users(null);
    uncached.load(buckets);
    for (const caller of callersAt(users.revision))
      for (const id of IDS) compare(uncached, caller, rng.pick(["read", "write"]), id);
  }
  assert.equal(outcomes.size, 5, "success and each of the four errors occurred");
});

test("a lease of 10,000 keys stays sorted, and its check visits one key per permitted range", () => {
  const leases = new Leases(null);
  leases.grant(1n, 60);
  const keys = Array.from({ length: 10_000 }, (_, n) => `${"abc"[n % 3]}/${(n * 7919) % 10_000}`);
  for (const key of keys) leases.attach(key, 1n);
  const visitsWithoutB = (): readonly [boolean, string] => {
    let visited = "";
    const isCovered = leases.isCovered(1n, ([prefix]) => {
      visited += prefix;
      return prefix === "b" ? null : { to: `${prefix}0` };
    });
    return [isCovered, visited];
  };
  assert.deepEqual(visitsWithoutB(), [false, "ab"]);
  for (const key of leases.keysOf(1n)) if (key.startsWith("b")) leases.attach(key, 0n);
  assert.deepEqual(leases.keysOf(1n), keys.filter((key) => !key.startsWith("b")).sort());
  assert.deepEqual(visitsWithoutB(), [true, "ac"]);
  leases.attach("b/", 1n);
  assert.deepEqual(visitsWithoutB(), [false, "ab"]);
});
