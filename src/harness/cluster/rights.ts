/**
 * Tries what a user may do in an external cluster, with requests that change nothing. Only an explicit denial counts:
 * any other error is the store's, and is left for the run to find.
 */
import { prefixEnd } from "../../base/bytes.ts";
import type { EtcdClient } from "../../client/client.ts";
import type { Credentials } from "../../client/credentials.ts";
import { compare, op } from "../../client/txn.ts";
import { isDenied } from "../model/etcd-errors.ts";
import { type HasTraits, offers } from "../model/store-traits.ts";

const TIMEOUT = { timeoutMs: 2000 } as const;

interface RightsOptions extends HasTraits {
  readonly client: EtcdClient;
  readonly user?: Credentials | undefined;
  readonly keyPrefix: string;
}

/** Each method resolves with a sentence that names the missing right, or with null. None rejects. */
export class Rights {
  /** Whether the user was once found to have the right to write. */
  mayHaveWritten = false;
  readonly #options: RightsOptions;

  constructor(options: RightsOptions) {
    this.#options = options;
  }

  async whyNotKeys(needed: "read" | "readwrite"): Promise<string | null> {
    const { client, keyPrefix } = this.#options;
    const key = new TextEncoder().encode(keyPrefix);
    const read = client.kv.range({ key, rangeEnd: prefixEnd(key), countOnly: true }, TIMEOUT);
    const denial = await this.#whyDenied(read, `read the keys under ${keyPrefix}`);
    if (denial !== null || needed === "read") return denial;
    const writeDenial = await this.#whyDenied(this.#deleteAbsentKey(), `write the keys under ${keyPrefix}`);
    this.mayHaveWritten ||= writeDenial === null;
    return writeDenial;
  }

  whyNotHashes(): Promise<string | null> {
    // etcd authorizes the request before it rejects the future revision, so nothing is hashed.
    const request = this.#options.client.maintenance.hashKv({ revision: Number.MAX_SAFE_INTEGER }, TIMEOUT);
    return this.#whyDenied(request, "call HashKV, which needs the role root");
  }

  #deleteAbsentKey(): Promise<unknown> {
    const { client, keyPrefix } = this.#options;
    const key = `${keyPrefix}probe`;
    if (offers(this.#options, ["etcd-api", "delete.missing"])) return client.kv.deleteRange({ key }, TIMEOUT);
    const branches = { success: [op.deleteRange({ key })], failure: [op.range({ key })] };
    return client.kv.txn({ compare: [compare(key, { modRevision: 1 })], ...branches }, TIMEOUT);
  }

  #whyDenied(request: Promise<unknown>, action: string): Promise<string | null> {
    const { user } = this.#options;
    const who = user !== undefined && "username" in user ? `user ${user.username}` : "a client without --user";
    return request.then(
      () => null,
      (error: Error) => (isDenied(error.message) ? `${who} may not ${action}` : null),
    );
  }
}
