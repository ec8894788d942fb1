/** Attaches a key to each lease of the workload `leases`, and reads it once the lease has ended. */
import { pollUntil } from "../../../../env/poll.ts";
import type { CallRecord } from "../../../model/history.ts";
import type { LoadMember, WorkloadContext } from "../../kind.ts";
import { LEASE_VALUE, leaseName } from "../../values.ts";
import { ApiClient, type ApiContext } from "../api/client.ts";

type LeaseKeysContext = ApiContext & Pick<WorkloadContext, "keys" | "kv" | "signal">;

const CONNECTION_POLL_MS = 10;

/**
 * A lease inherits the slot of its predecessor, and with it the key, so a long run has no more keys than a short one.
 * Members are given by their index. The creator must call `close`.
 */
export class LeaseKeys {
  readonly #context: LeaseKeysContext;
  readonly #clients: readonly ApiClient[];

  constructor(members: readonly LoadMember[], context: LeaseKeysContext) {
    this.#context = context;
    this.#clients = members.map((member) => new ApiClient(member, context));
  }

  /** Sends one put. Whatever its outcome is, the checks allow for it. */
  async attach(lease: bigint, slot: number, member: number): Promise<void> {
    const { keys, kv, recorder, clock, deadlineMs, signal } = this.#context;
    const client = this.#clientOf(member);
    // The member has just granted the lease, but on another connection.
    const polling = { clock, intervalMs: CONNECTION_POLL_MS, timeoutMs: deadlineMs, signal };
    await pollUntil(() => client.connection !== null, polling);
    const key = keys.leaseKey(slot);
    recorder.admit(key);
    const outcome = await client.call({ kind: "put", key, value: LEASE_VALUE, lease: leaseName(lease) });
    if (outcome.kind === "ok") kv.changedUnderPrefix(outcome.response.revision);
  }

  /** Reads the key of a lease that a member has revoked at `revision`. The watchers must reach that revision. */
  async revoked(slot: number, revision: number, member: number): Promise<void> {
    this.#context.kv.changedUnderPrefix(revision);
    await this.#read(slot, member);
  }

  /**
   * Reads the key of a lease that a member has reported as not found. That report does not come from the log, so it
   * does not prove to the checks that the key must be gone. A put that is refused for lack of the lease does.
   */
  async expired(lease: bigint, slot: number, member: number): Promise<void> {
    const outcome = await this.#read(slot, member);
    const kvs = outcome.kind === "ok" && outcome.response.kind === "range" ? outcome.response.kvs : [];
    if (!kvs.some((kv) => kv.lease === leaseName(lease))) return;
    await this.attach(lease, slot, member);
    await this.#read(slot, member);
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #read(slot: number, member: number): Promise<CallRecord["outcome"]> {
    return this.#clientOf(member).call({ kind: "range", key: this.#context.keys.leaseKey(slot) });
  }

  #clientOf(member: number): ApiClient {
    return this.#clients[member % this.#clients.length] as ApiClient;
  }
}
