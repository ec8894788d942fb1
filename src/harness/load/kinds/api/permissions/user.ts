/** Creates the restricted user, changes its rights, and records which it has. */
import type { Method } from "../../../../../base/codec.ts";
import type { Prng } from "../../../../../base/prng.ts";
import { Login } from "../../../../../client/login.ts";
import { PermissionType } from "../../../../../proto/gen/authpb.ts";
import { type AuthRoleGrantPermissionRequest, AuthUserAddRequest } from "../../../../../proto/gen/etcdserverpb.ts";
import { Auth, Cluster } from "../../../../../proto/gen/rpc.ts";
import { classifyError } from "../../../../model/etcd-errors.ts";
import { type Grant, PERMISSIONS_ENTRY, type RightsEntry } from "../../../../model/permissions.ts";
import { bytesOfRange } from "../../../call-messages.ts";
import { LoadError, type WorkloadContext } from "../../../kind.ts";
import type { Pauses } from "../../../pause.ts";
import type { ApiClient, Ending } from "../client.ts";
import { accounted, provokingClient } from "../provoked.ts";
import type { GuardedKeys } from "./keys.ts";
import type { Subjects } from "./send-cluster.ts";

/** A fixed password, because the cluster exists only for this run. */
const PASSWORD = "faultline";
const TYPES = { read: PermissionType.READ, write: PermissionType.WRITE, readwrite: PermissionType.READWRITE } as const;
/** For how long a permission is held, and for how long it then stays withdrawn. */
const HOLD_MS = 600;
/** Every change makes etcd reject the writes in flight. With a pause, their retries do not meet the next one. */
const STEP_MS = 150;
/** Hashing a password takes long on a busy host. */
const SETUP_TIMEOUT_MS = 20_000;

/**
 * Each temporary permission has a role of its own, whose name is never used again. Once that role is deleted, no
 * request of unknown outcome can bring the permission back.
 */
export class RestrictedUser {
  readonly name = "restricted";
  /** Root's clients, one per member. The creator must close them. */
  readonly clients: readonly ApiClient[];
  readonly #context: WorkloadContext;
  readonly #keys: GuardedKeys;
  readonly #prng: Prng;
  readonly #logins: Login[] = [];
  #roles = 0;
  /** The temporary role that may exist. It carries over to the next phase. */
  #temporary: string | null = null;
  #mayHaveOldRole = false;
  #peerUrls: readonly string[] = [];

  constructor(keys: GuardedKeys, context: WorkloadContext) {
    this.#context = context;
    this.#keys = keys;
    this.#prng = context.prng.fork();
    this.clients = context.members.map((member) => provokingClient(member, context, context.operator));
  }

  get subjects(): Subjects {
    return { user: this.name, password: PASSWORD, role: this.#roleName(0), peerUrls: this.#peerUrls };
  }

  /** Reads the peer URLs of `subjects` as root, through the first member that responds. */
  async readPeerUrls(): Promise<void> {
    for (const client of this.clients) {
      const sent = await client.unary(Cluster.MemberList, { linearizable: true });
      if (sent.kind !== "ok") continue;
      this.#peerUrls = sent.response.members[0]?.peerUrls ?? [];
      return;
    }
  }

  newLogin(): Login {
    const login = new Login({ username: this.name, password: PASSWORD });
    this.#logins.push(login);
    return login;
  }

  /** Adds the user and its permanent roles. Rejects with `LoadError`. */
  async create(): Promise<void> {
    await this.#setUp(Auth.UserAdd, AuthUserAddRequest.create({ name: this.name, password: PASSWORD }));
    for (const grants of this.#keys.roles) {
      const role = this.#newRole();
      await this.#setUp(Auth.RoleAdd, { name: role });
      for (const grant of grants) await this.#setUp(Auth.RoleGrantPermission, grantRequest(role, grant));
      await this.#setUp(Auth.UserGrantRole, { user: this.name, role });
    }
    this.#record([]);
  }

  /** Grants and withdraws one permission after another, until `pauses` is over. */
  async keepChanging(pauses: Pauses): Promise<void> {
    while (!pauses.over) {
      if (this.#temporary === null) await this.#grantAndWithdraw(pauses);
      else await this.#deleteRole(this.#temporary);
      await pauses.wait(HOLD_MS);
    }
  }

  /** A backup may have any temporary permission, so from now on only what none of them affects is predicted. */
  restored(): void {
    // Go etcd would hold each request with an old token until it had applied that token's Raft index.
    for (const login of this.#logins) login.forget(login.token);
    this.#mayHaveOldRole = this.#roles > this.#keys.roles.length;
    this.#record([]);
  }

  /** Gives up at the first error, and leaves the rest to the deletion of the role. */
  async #grantAndWithdraw(pauses: Pauses): Promise<void> {
    const role = this.#newRole();
    const grant = this.#keys.randomGrant(this.#prng);
    this.#temporary = role;
    if ((await this.#change(Auth.RoleAdd, { name: role })).kind !== "ok") return;
    const steps = [
      () => this.#change(Auth.RoleGrantPermission, grantRequest(role, grant)),
      () => this.#change(Auth.UserGrantRole, { user: this.name, role }),
    ];
    this.#record([], grant);
    for (const step of this.#prng.pick([steps, steps.toReversed()])) {
      await pauses.wait(STEP_MS);
      if (pauses.over || (await step()).kind !== "ok") return;
    }
    this.#record([grant]);
    await pauses.wait(HOLD_MS);
    this.#record([], grant);
    const withdraw = this.#prng.pick([
      () => this.#change(Auth.RoleRevokePermission, { role, ...bytesOfRange(grant) }),
      () => this.#change(Auth.UserRevokeRole, { name: this.name, role }),
      () => this.#change(Auth.RoleDelete, { role }),
    ]);
    if (!pauses.over && (await withdraw()).kind === "ok") this.#record([]);
  }

  async #deleteRole(role: string): Promise<void> {
    const ending = await this.#change(Auth.RoleDelete, { role });
    if (ending.kind !== "ok" && classifyError(ending.reason) !== "role-not-found") return;
    this.#temporary = null;
    this.#record([]);
  }

  #change<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Ending> {
    const client = this.#prng.pick(this.clients);
    return accounted(this.#context, client, "change-of-rights", () => client.unary(method, request));
  }

  async #setUp<Request, Response>(method: Method<Request, Response>, request: Request): Promise<void> {
    const ending = await (this.clients[0] as ApiClient).unary(method, request, SETUP_TIMEOUT_MS);
    if (ending.kind !== "ok")
      throw new LoadError(`the workload api cannot create its restricted user: ${ending.reason}`);
  }

  #newRole(): string {
    return this.#roleName(this.#roles++);
  }

  #roleName(number: number): string {
    return `${this.name}-role-${number}`;
  }

  #record(held: readonly Grant[], pending?: Grant): void {
    const changing = this.#mayHaveOldRole ? this.#keys.widestGrant : pending;
    const grants = [...this.#keys.roles.flat(), ...(this.#mayHaveOldRole ? [] : held)];
    const entry: RightsEntry = { kind: "rights", grants, ...(changing && { changing }) };
    this.#context.record(PERMISSIONS_ENTRY, entry);
  }
}

function grantRequest(role: string, grant: Grant): AuthRoleGrantPermissionRequest {
  return { name: role, perm: { permType: TYPES[grant.access], ...bytesOfRange(grant) } };
}
