/**
 * The auth store: users and roles in etcd's encoding. It is pure replicated state, so all members that applied the same
 * entries make the same decisions (docs/internals/decisions.md, D1). While auth is disabled, users and roles are kept
 * but not enforced.
 *
 * Only the applier calls the mutating methods (`enable`, `addUser`, ...). They return null on success, or an error.
 */
import { owned, ownedConcat } from "../../base/owned-bytes.ts";
import { PermissionType, Role, User } from "../../proto/gen/authpb.ts";
import type { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { Bucket, BucketReader } from "../backend/backend.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import { type Caller, ROOT } from "../model.ts";
import { isEmptyRange, type KeyRange, keyRange } from "../mvcc/key.ts";
import { type AuthBucket, authKey, authRange, NAME_MAX_BYTES } from "./buckets.ts";
import { KeyRanges } from "./key-ranges.ts";
import { SetMap } from "./set-map.ts";

/** The auth bucket of the store. */
export type UserStorage = Pick<BucketReader, "range"> & {
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: Bucket, key: Uint8Array): void;
};

/** Notified of logins and token revocations, in log order, as they are applied. */
export interface UserWatcher {
  loggedIn(name: string, token: string): void;
  /** Revokes the tokens of one user, or of all users if `name` is null. */
  loggedOut(name: string | null): void;
}

/**
 * Called with each applied change to users, roles or the auth state; with null when a snapshot has replaced them all.
 */
export type ChangeListener = (command: InternalRaftRequest | null) => void;

export type Permission = Role["keyPermission"][number];
type Access = "read" | "write";

const BUCKET: Bucket = "auth";
const ENABLED = authKey("auth", "authEnabled");
const REVISION = authKey("auth", "authRevision");
/** The permission reported for the role `root`, which may access all keys. */
const ALL_KEYS: Permission = {
  permType: PermissionType.READWRITE,
  key: new Uint8Array(0),
  rangeEnd: new Uint8Array(1),
};
const UNRESTRICTED = new KeyRanges([{ from: "", to: null }]);

export class Users {
  #storage: UserStorage | null;
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, Role>();
  /** The names of the users that have each role. */
  readonly #holders = new SetMap();
  /** Cache of each user's merged permissions, until the user or one of its roles changes. */
  readonly #access = new Map<string, Readonly<Record<Access, KeyRanges>>>();
  readonly #listeners = new Set<ChangeListener>();
  #isEnabled = false;
  #revision = 1;
  #watcher: UserWatcher | null = null;

  /** With a null `storage` nothing is persisted, and the owner must replay the whole log after a restart. */
  constructor(storage: UserStorage | null) {
    this.#storage = storage;
  }

  watch(watcher: UserWatcher): void {
    this.#watcher = watcher;
  }

  /** Returns a function that unregisters `listener`. */
  whenChanged(listener: ChangeListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Notifies the listeners. The applier calls this after each successful change. */
  announce(command: InternalRaftRequest | null): void {
    for (const listener of this.#listeners) listener(command);
  }

  /** Replaces all state with the contents of `storage`, at start-up and after a snapshot is installed. */
  load(storage: UserStorage): void {
    this.#storage = storage;
    this.#users.clear();
    this.#roles.clear();
    this.#holders.clear();
    this.#access.clear();
    const rows = (bucket: AuthBucket): ReturnType<UserStorage["range"]> => storage.range(BUCKET, authRange(bucket));
    for (const { value } of rows("authUsers")) {
      const user = User.decode(value);
      this.#setUser(textOf(user.name), user);
    }
    for (const { value } of rows("authRoles")) {
      const role = Role.decode(value);
      this.#roles.set(textOf(role.name), role);
    }
    const settings = new Map(rows("auth").map(({ key, value }) => [textOf(key), value]));
    this.#isEnabled = settings.get(textOf(ENABLED))?.[0] === 1;
    const revision = settings.get(textOf(REVISION));
    this.#revision = revision === undefined ? 1 : Math.max(1, Number(Buffer.from(revision).readBigUInt64BE()));
    // Revoke all tokens, because passwords may have changed in the entries that a snapshot skips.
    this.#watcher?.loggedOut(null);
    this.announce(null);
  }

  /** While auth is disabled, every request is allowed. */
  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  /** The auth revision. It increases with each change to users, roles or permissions, and when auth is disabled. */
  get revision(): number {
    return this.#revision;
  }

  user(name: string): User | null {
    return this.#users.get(name) ?? null;
  }

  /** Returns null if the role does not exist. */
  permissionsOf(role: string): readonly Permission[] | null {
    const found = this.#roles.get(role);
    if (found === undefined) return null;
    return role === ROOT ? [ALL_KEYS] : found.keyPermission;
  }

  get userNames(): readonly string[] {
    return sorted(this.#users.keys());
  }

  get roleNames(): readonly string[] {
    return sorted(this.#roles.keys());
  }

  /** Returns null if the caller may read or write the whole range, or else the error. */
  check(caller: Caller, access: Access, range: KeyRange): EtcdError | null {
    const permitted = this.permitted(caller, access);
    if (isEtcdError(permitted)) return permitted;
    return permitted.cover(range) ? null : ETCD_ERRORS.permissionDenied;
  }

  /** The keys that the caller may read or write, or the error that it gets for any key. */
  permitted({ username, authRevision, isRevoked }: Caller, access: Access): KeyRanges | EtcdError {
    if (!this.#isEnabled) return UNRESTRICTED;
    if (isRevoked) return ETCD_ERRORS.invalidAuthToken;
    if (authRevision === 0) return ETCD_ERRORS.userEmpty;
    if (authRevision < this.#revision) return ETCD_ERRORS.authOldRevision;
    const user = this.#users.get(username);
    if (user === undefined) return ETCD_ERRORS.permissionDenied;
    return user.roles.includes(ROOT) ? UNRESTRICTED : this.#accessOf(username, user)[access];
  }

  /** Returns an error only for a range that `check` allows, whose end precedes its start, and that Go etcd denies. */
  checkInverted(caller: Caller, access: Access, range: KeyRange): EtcdError | null {
    const { from, to } = range;
    if (to === null || from <= to) return null;
    if (this.checkAdmin(caller) === null || this.check(caller, access, range) !== null) return null;
    const ranges = this.#accessOf(caller.username, this.#users.get(caller.username) as User)[access];
    return ranges.coverInverted(from, to) ? null : ETCD_ERRORS.permissionDenied;
  }

  /** Returns null if the caller has the role `root` or auth is disabled, or else the error. */
  checkAdmin({ username, isRevoked }: Caller): EtcdError | null {
    if (!this.#isEnabled) return null;
    if (isRevoked) return ETCD_ERRORS.invalidAuthToken;
    if (username === "") return ETCD_ERRORS.userEmpty;
    const user = this.#users.get(username);
    if (user === undefined) return ETCD_ERRORS.userNotFound;
    return user.roles.includes(ROOT) ? null : ETCD_ERRORS.permissionDenied;
  }

  #accessOf(name: string, user: User): Readonly<Record<Access, KeyRanges>> {
    const known = this.#access.get(name);
    if (known !== undefined) return known;
    const permissions = user.roles.flatMap((role) => this.#roles.get(role)?.keyPermission ?? []);
    const rangesFor = (type: PermissionType): KeyRanges =>
      new KeyRanges(
        permissions
          .filter(({ permType }) => permType === type || permType === PermissionType.READWRITE)
          .map(({ key, rangeEnd }) => keyRange(key, rangeEnd)),
      );
    const access = { read: rangesFor(PermissionType.READ), write: rangesFor(PermissionType.WRITE) };
    this.#access.set(name, access);
    return access;
  }

  enable(): EtcdError | null {
    if (this.#isEnabled) return null;
    const root = this.#users.get(ROOT);
    if (root === undefined) return ETCD_ERRORS.rootUserMissing;
    if (!root.roles.includes(ROOT)) return ETCD_ERRORS.rootRoleMissing;
    this.#isEnabled = true;
    this.#storage?.put(BUCKET, ENABLED, Uint8Array.of(1));
    return null;
  }

  disable(): null {
    if (!this.#isEnabled) return null;
    this.#isEnabled = false;
    this.#storage?.put(BUCKET, ENABLED, Uint8Array.of(0));
    this.#watcher?.loggedOut(null);
    return this.#changed();
  }

  /** Registers a simple token. The member that received the login has already checked the password. */
  logIn(name: string, token: string): EtcdError | null {
    if (!this.#isEnabled) return ETCD_ERRORS.authNotEnabled;
    const user = this.#users.get(name);
    if (user === undefined || user.options?.noPassword) return ETCD_ERRORS.authFailed;
    this.#watcher?.loggedIn(name, token);
    return null;
  }

  /** A null `password` creates a user who cannot log in with a password. */
  addUser(name: string, password: Uint8Array | null): EtcdError | null {
    if (name === "") return ETCD_ERRORS.userEmpty;
    if (isTooLong(name)) return ETCD_ERRORS.requestTooLarge;
    if (this.#users.has(name)) return ETCD_ERRORS.userExists;
    const options = { noPassword: password === null };
    this.#saveUser(
      name,
      User.create({ name: owned(Buffer.from(name)), password: owned(password ?? new Uint8Array(0)), options }),
    );
    return this.#changed();
  }

  deleteUser(name: string): EtcdError | null {
    if (this.#isEnabled && name === ROOT) return ETCD_ERRORS.invalidAuthManagement;
    if (!this.#users.has(name)) return ETCD_ERRORS.userNotFound;
    this.#setUser(name, null);
    this.#storage?.delete(BUCKET, authKey("authUsers", name));
    this.#watcher?.loggedOut(name);
    return this.#changed();
  }

  changePassword(name: string, password: Uint8Array): EtcdError | null {
    const user = this.#users.get(name);
    if (user === undefined) return ETCD_ERRORS.userNotFound;
    this.#saveUser(name, { ...user, password: user.options?.noPassword ? new Uint8Array(0) : owned(password) });
    this.#watcher?.loggedOut(name);
    return this.#changed();
  }

  grantRole(name: string, role: string): EtcdError | null {
    const user = this.#users.get(name);
    if (user === undefined) return ETCD_ERRORS.userNotFound;
    if (role !== ROOT && !this.#roles.has(role)) return ETCD_ERRORS.roleNotFound;
    if (user.roles.includes(role)) return null;
    this.#saveUser(name, { ...user, roles: sorted([...user.roles, role]) });
    return this.#changed();
  }

  revokeRole(name: string, role: string): EtcdError | null {
    if (this.#isEnabled && name === ROOT && role === ROOT) return ETCD_ERRORS.invalidAuthManagement;
    const user = this.#users.get(name);
    if (user === undefined) return ETCD_ERRORS.userNotFound;
    if (!user.roles.includes(role)) return ETCD_ERRORS.roleNotGranted;
    this.#saveUser(name, without(user, role));
    return this.#changed();
  }

  addRole(name: string): EtcdError | null {
    if (name === "") return ETCD_ERRORS.roleEmpty;
    if (isTooLong(name)) return ETCD_ERRORS.requestTooLarge;
    if (this.#roles.has(name)) return ETCD_ERRORS.roleExists;
    this.#saveRole(name, Role.create({ name: owned(Buffer.from(name)) }));
    return this.#changed();
  }

  deleteRole(name: string): EtcdError | null {
    if (this.#isEnabled && name === ROOT) return ETCD_ERRORS.invalidAuthManagement;
    if (!this.#roles.delete(name)) return ETCD_ERRORS.roleNotFound;
    this.#storage?.delete(BUCKET, authKey("authRoles", name));
    for (const holder of this.#holders.get(name))
      this.#saveUser(holder, without(this.#users.get(holder) as User, name));
    return this.#changed();
  }

  /** Replaces any existing permission for the same key range. */
  grantPermission(name: string, permission: Permission | null): EtcdError | null {
    if (permission === null) return ETCD_ERRORS.permissionNotGiven;
    const { key, rangeEnd } = permission;
    if (key.length === 0 || isEmptyRange(keyRange(key, rangeEnd))) return ETCD_ERRORS.invalidAuthManagement;
    const role = this.#roles.get(name);
    if (role === undefined) return ETCD_ERRORS.roleNotFound;
    // Copy the keys: they are views into the request's buffer.
    const granted = { permType: permission.permType, key: ownedConcat([key]), rangeEnd: ownedConcat([rangeEnd]) };
    const at = role.keyPermission.findIndex((other) => hasSameRange(other, permission));
    // The sort is stable, so older permissions with the same key come first, as in etcd.
    const keyPermission =
      at >= 0
        ? role.keyPermission.with(at, granted)
        : [...role.keyPermission, granted].sort((a, b) => Buffer.compare(a.key, b.key));
    this.#saveRole(name, { ...role, keyPermission });
    return this.#changed();
  }

  revokePermission(name: string, keys: Pick<Permission, "key" | "rangeEnd">): EtcdError | null {
    const role = this.#roles.get(name);
    if (role === undefined) return ETCD_ERRORS.roleNotFound;
    const keyPermission = role.keyPermission.filter((permission) => !hasSameRange(permission, keys));
    if (keyPermission.length === role.keyPermission.length) return ETCD_ERRORS.permissionNotGranted;
    this.#saveRole(name, { ...role, keyPermission });
    return this.#changed();
  }

  /** Replaces a user in memory, or deletes it if `user` is null. */
  #setUser(name: string, user: User | null): void {
    for (const role of this.#users.get(name)?.roles ?? []) this.#holders.delete(role, name);
    for (const role of user?.roles ?? []) this.#holders.add(role, name);
    if (user === null) this.#users.delete(name);
    else this.#users.set(name, user);
    this.#access.delete(name);
  }

  #saveUser(name: string, user: User): void {
    this.#setUser(name, user);
    this.#storage?.put(BUCKET, authKey("authUsers", name), User.encode(user));
  }

  #saveRole(name: string, role: Role): void {
    this.#roles.set(name, role);
    for (const holder of this.#holders.get(name)) this.#access.delete(holder);
    this.#storage?.put(BUCKET, authKey("authRoles", name), Role.encode(role));
  }

  #changed(): null {
    this.#revision++;
    const bytes = Buffer.alloc(8);
    bytes.writeBigUInt64BE(BigInt(this.#revision));
    this.#storage?.put(BUCKET, REVISION, bytes);
    return null;
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

/** Sorts by UTF-8 bytes, as etcd does. */
function sorted(names: Iterable<string>): readonly string[] {
  const all = [...names];
  // Without surrogates, JavaScript's own order is the same, and needs no buffers.
  if (!all.some((name) => /[\ud800-\udfff]/.test(name))) return all.sort();
  return all.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

function isTooLong(name: string): boolean {
  return Buffer.byteLength(name) > NAME_MAX_BYTES;
}

function without(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((each) => each !== role) };
}

function hasSameRange(a: Pick<Permission, "key" | "rangeEnd">, b: Pick<Permission, "key" | "rangeEnd">): boolean {
  return Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0;
}
