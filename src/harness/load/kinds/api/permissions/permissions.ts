/** The part of the `api` workload that `api.permissions` turns on. */
import { PERMISSIONS_ENTRY, type UntestedEntry } from "../../../../model/permissions.ts";
import type { WorkloadContext } from "../../../kind.ts";
import type { Pauses } from "../../../pause.ts";
import type { ApiClient } from "../client.ts";
import { type ApiPlan, PROBES_PER_SECOND } from "../plan.ts";
import type { ApiSpace } from "../space.ts";
import { GuardedKeys } from "./keys.ts";
import { Prober } from "./prober.ts";
import { Sweep } from "./sweep.ts";
import { RestrictedUser } from "./user.ts";

export class ApiPermissions {
  /** The creator must close them. */
  readonly clients: readonly ApiClient[];
  readonly #context: WorkloadContext;
  readonly #isChanging: boolean;
  readonly #user: RestrictedUser;
  readonly #probers: readonly Prober[];

  constructor({ permissions }: ApiPlan, space: ApiSpace, context: WorkloadContext) {
    const keys = new GuardedKeys(space.whole.key);
    const user = new RestrictedUser(keys, context);
    this.#context = context;
    this.#isChanging = permissions === "changing";
    this.#user = user;
    this.#probers = context.members.map((_, number) => new Prober({ number, user, keys, space, context }));
    this.clients = [...user.clients, ...this.#probers.flatMap(({ clients }) => Object.values(clients))];
  }

  /** Call it once `clients` are connected. Rejects with `LoadError`. */
  async start(): Promise<void> {
    await this.#user.create();
    await Promise.all(this.#probers.map((prober) => prober.logIn()));
  }

  /** Runs until `pauses` is over, and resolves when the last request has ended. */
  async run(pauses: Pauses): Promise<void> {
    const intervalMs = (1000 * this.#probers.length) / PROBES_PER_SECOND;
    const probing = this.#probers.map(async (prober) => {
      while (!pauses.over) await Promise.all([prober.step(), pauses.wait(intervalMs)]);
    });
    await Promise.all([...probing, ...(this.#isChanging ? [this.#user.keepChanging(pauses)] : [])]);
  }

  /** Call it after the last phase. */
  async sweep(): Promise<void> {
    // If this fails, the two requests that need the URLs are refused as invalid, and so are among the untested ones.
    await this.#user.readPeerUrls();
    const { untested, unanswered } = await new Sweep(this.#probers, this.#context).run();
    const entries: readonly UntestedEntry[] = [
      { kind: "unanswered", requests: unanswered },
      { kind: "refused", requests: untested.filter((kind) => !unanswered.includes(kind)) },
    ];
    for (const entry of entries)
      if (entry.requests.length > 0) this.#context.record(PERMISSIONS_ENTRY, entry, this.#context.nowNs());
  }

  /** Call it when the cluster has been restored from a backup. */
  restart(): void {
    this.#user.restored();
  }

  /** Tries to revoke each remaining lease through one of `clients`, and returns whether none is left. */
  async revokeAll(clients: readonly ApiClient[]): Promise<boolean> {
    for (const client of clients) {
      const revoked = await Promise.all(this.#probers.map((prober) => prober.revokeLease(client)));
      if (!revoked.includes(false)) return true;
    }
    return false;
  }
}
