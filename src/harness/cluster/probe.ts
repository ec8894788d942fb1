/** Status, health and metrics queries to a single member. */

import type { Prng } from "../../base/prng.ts";
import type { EtcdClient } from "../../client/client.ts";
import type { Login } from "../../client/login.ts";
import { compare, op } from "../../client/txn.ts";
import type { TlsOptions } from "../../env/node/streams-tls.ts";
import { type GrpcError, StatusCode } from "../../grpc/status.ts";
import type { HashKVResponse, ResponseHeader, TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { MemberHttp } from "../host/member-http.ts";
import { type HttpGet, OwnMetrics } from "../host/own-metrics.ts";
import { classifyError, isCompacted, isDenied } from "../model/etcd-errors.ts";
import { NO_KEYS } from "../model/hashes.ts";
import type { Profile } from "../model/store-traits.ts";
import type { MemberStatus } from "../targets/target.ts";
import { clientOf } from "./client.ts";
import { parseScrape, SCRAPE_PATH, type Scrape } from "./scrape.ts";
import { type Space, spaceInMetrics, spaceInStatus } from "./space.ts";

const STATUS_TIMEOUT_MS = 1000;
/** Short, because the poll for a new leader waits for it. */
const TERM_TIMEOUT_MS = 250;
/**
 * HashKV reads the whole store, so its timeout grows with the database. Giving up early gains nothing: Go etcd hashes
 * on, and the final reads would time out behind it.
 */
const HASH_TIMEOUT_MS = 30_000;
const HASHED_BYTES_PER_MS = 4000;
const UNAUTHENTICATED_TIMEOUT_MS = 5000;
const SPACE_TIMEOUT_MS = 5000;

function probeKeyOf(keyPrefix = "faultline/"): Uint8Array {
  return new TextEncoder().encode(`${keyPrefix}probe`);
}

/**
 * A compare-and-swap as kube-apiserver sends it, whose comparison always fails, since no key has the mod revision 1. It
 * is replicated in full to a quorum, but writes nothing.
 */
export function noOpTxn(bytes: number, key: Uint8Array = probeKeyOf()): Partial<TxnRequest> {
  const put = op.put({ key, value: new Uint8Array(bytes) });
  return { compare: [compare(key, { modRevision: 1 })], success: [put], failure: [op.range({ key })] };
}

/** A part of `raft.status` in `/debug/vars`. */
interface RaftStatus {
  readonly term: number;
  /** The leader's ID in hexadecimal. */
  readonly lead: string;
  readonly applied: number;
}

export interface ProbeOptions {
  /** The TLS settings for an https endpoint. */
  readonly tls: TlsOptions | undefined;
  /** The user to log in as. Required if authentication is enabled. */
  readonly login?: Login | undefined;
  /** The prefix of the key that is read, on which the user must have rights. Default: "faultline/". */
  readonly keyPrefix?: string | undefined;
}

/**
 * Queries one member at one address, direct or through the proxy. A query that fails or times out resolves with null or
 * false and never rejects.
 */
export class MemberProbe {
  readonly http: MemberHttp;
  readonly #endpoint: string;
  readonly #tls: TlsOptions;
  readonly #prng: Prng;
  readonly #key: Uint8Array;
  readonly #client: EtcdClient;
  readonly #metrics = new OwnMetrics();
  #isStatusDenied = false;

  constructor(endpoint: string, prng: Prng, { tls = {}, login, keyPrefix }: ProbeOptions) {
    this.#endpoint = endpoint;
    this.#tls = tls;
    this.#prng = prng;
    this.#key = probeKeyOf(keyPrefix);
    this.#client = this.#connect(login);
    this.http = new MemberHttp(endpoint, tls);
  }

  async status(): Promise<MemberStatus | null> {
    try {
      const status = await this.#status();
      this.#isStatusDenied = false;
      return status;
    } catch (error) {
      if (classifyError((error as Error).message) !== "permission-denied") return null;
      this.#isStatusDenied = true;
      return await this.#statusWithoutRoot().catch(() => null);
    }
  }

  /** The member's revision, if it denies Status. Unlike `status`, this needs no `/debug/vars`. */
  async revisionWithoutStatus(): Promise<number | null> {
    return this.#isStatusDenied ? ((await this.#localHeader().catch(() => null))?.revision ?? null) : null;
  }

  /**
   * The term of the member's Raft node, from `/debug/vars`. Go etcd's Status has the term of the last applied entry
   * instead, which does not change while the member campaigns without success.
   */
  async currentTerm(): Promise<number | null> {
    const term = (await this.#raftStatus(TERM_TIMEOUT_MS).catch(() => null))?.term;
    return term !== undefined && Number.isSafeInteger(term) ? term : null;
  }

  /** The ids in the member's own list, which may be stale. */
  memberIds(): Promise<readonly bigint[] | null> {
    return this.#client.cluster.memberList({ linearizable: false }, { timeoutMs: STATUS_TIMEOUT_MS }).then(
      ({ members }) => members.map(({ id }) => id),
      () => null,
    );
  }

  /** Whether the member serves a linearizable read in time. Unlike a write, this leaves the store unchanged. */
  async servesLinearizable(timeoutMs: number, onError?: (error: Error) => void): Promise<boolean> {
    return await succeeds(this.#client.kv.range({ key: this.#key }, { timeoutMs }), onError);
  }

  /** Whether the member commits a write in time. The write has no effect, so the revision does not change. */
  async servesWrites(timeoutMs: number, profile: Profile = "etcd", onError?: (error: Error) => void): Promise<boolean> {
    const { kv } = this.#client;
    // Unlike a transaction with a put, a delete is accepted by a store that is over its quota.
    const write =
      profile === "etcd"
        ? kv.deleteRange({ key: this.#key }, { timeoutMs })
        : kv.txn(noOpTxn(0, this.#key), { timeoutMs });
    return await succeeds(write, onError);
  }

  /**
   * Whether the member serves a linearizable read without authentication; null if the read fails for another reason.
   */
  async servesUnauthenticated(): Promise<boolean | null> {
    const anonymous = this.#connect(undefined);
    try {
      await anonymous.kv.range({ key: this.#key }, { timeoutMs: UNAUTHENTICATED_TIMEOUT_MS });
      return true;
    } catch (error) {
      const { code, message } = error as GrpcError;
      const isRefused =
        isDenied(message) || code === StatusCode.PERMISSION_DENIED || code === StatusCode.UNAUTHENTICATED;
      return isRefused ? false : null;
    } finally {
      anonymous.close();
    }
  }

  /** HashKV at `revision`, together with the compact revision. Both must match between members. */
  async hash(revision: number): Promise<string | null> {
    try {
      const { hash, compactRevision } = await this.#hashKv(revision);
      const text = hash.toString(16).padStart(8, "0");
      if (compactRevision <= 0) return `${text}, never compacted`;
      // Without a key, Go etcd also hashes what its compaction has yet to remove, which differs between members.
      return `${(await this.#isEmpty(revision)) ? NO_KEYS : text}, compacted at ${compactRevision}`;
    } catch {
      return null;
    }
  }

  /** Rejects if the revision has been compacted meanwhile. After any other error, the hash counts as it is. */
  async #isEmpty(revision: number): Promise<boolean> {
    const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision, countOnly: true, serializable: true };
    return await this.#client.kv.range(all, { timeoutMs: HASH_TIMEOUT_MS }).then(
      ({ count }) => count === 0,
      (error: Error) => (isCompacted(error.message) ? Promise.reject(error) : false),
    );
  }

  /**
   * At a compaction's revision, a member repeats the hash from before that compaction, unless it has restarted since.
   * Revision 0 always hashes the stored data, so it is used if it means the same revision.
   */
  async #hashKv(revision: number): Promise<HashKVResponse> {
    const { maintenance } = this.#client;
    const status = await maintenance.status({ timeoutMs: STATUS_TIMEOUT_MS }).catch(() => null);
    const options = { timeoutMs: HASH_TIMEOUT_MS + Math.ceil((status?.dbSize ?? 0) / HASHED_BYTES_PER_MS) };
    if (status?.header?.revision === revision) {
      const newest = await maintenance.hashKv({ revision: 0 }, options);
      if (newest.header?.revision === revision) return newest;
    }
    return maintenance.hashKv({ revision }, options);
  }

  scrape(timeoutMs: number, signal?: AbortSignal): Promise<Scrape | null> {
    return this.scrapeWith((path) => this.http.get(path, timeoutMs, signal), SCRAPE_PATH);
  }

  /** Like `scrape`, for a member that serves its metrics at another port or path. */
  async scrapeWith(get: HttpGet, path: string): Promise<Scrape | null> {
    const page = await this.#metrics.read(get, path);
    return page === null ? null : parseScrape(page);
  }

  /** Through a proxy, both sources describe a member behind it, whose quota is the one to guard. */
  async space(source: "status" | "metrics"): Promise<Space | null> {
    if (source === "status")
      return await this.#client.maintenance.status({ timeoutMs: SPACE_TIMEOUT_MS }).then(spaceInStatus, () => null);
    const response = await this.http.get("/metrics", SPACE_TIMEOUT_MS);
    return response?.status === 200 ? spaceInMetrics(response.body.toString("latin1")) : null;
  }

  close(): void {
    this.#client.close();
    this.http.close();
  }

  async #status(): Promise<MemberStatus | null> {
    const response = await this.#client.maintenance.status({ timeoutMs: STATUS_TIMEOUT_MS });
    const { header, leader, raftTerm, raftAppliedIndex, version } = response;
    if (header === null) return null;
    return {
      memberId: header.memberId,
      leaderId: leader,
      term: raftTerm,
      // kine leaves the revision out of Status. An etcd starts at revision 1.
      revision: header.revision || (await this.#readRevision()),
      applied: raftAppliedIndex,
      version,
    };
  }

  /**
   * Go etcd 3.4.42 to 3.4.45, 3.5.28 to 3.5.31 and 3.6.0 to 3.6.11 reserve Status for root. Any user can read the same
   * facts from a header and from `/debug/vars`.
   */
  async #statusWithoutRoot(): Promise<MemberStatus | null> {
    const [header, { lead, applied }] = await Promise.all([this.#localHeader(), this.#raftStatus(STATUS_TIMEOUT_MS)]);
    if (header === null) return null;
    const { memberId, raftTerm: term, revision } = header;
    return { memberId, leaderId: BigInt(`0x${lead}`), term, revision, applied, version: "" };
  }

  async #localHeader(): Promise<ResponseHeader | null> {
    const request = { key: this.#key, serializable: true };
    return (await this.#client.kv.range(request, { timeoutMs: STATUS_TIMEOUT_MS })).header;
  }

  async #raftStatus(timeoutMs: number): Promise<RaftStatus> {
    const { body } = await this.http.request("/debug/vars", timeoutMs);
    return JSON.parse(body.toString())["raft.status"];
  }

  async #readRevision(): Promise<number> {
    const { header } = await this.#client.kv.range({ key: this.#key }, { timeoutMs: STATUS_TIMEOUT_MS });
    return header?.revision ?? 0;
  }

  #connect(login: Login | undefined): EtcdClient {
    return clientOf([this.#endpoint], { tls: this.#tls, prng: this.#prng, pinned: true, user: login });
  }
}

async function succeeds(request: Promise<unknown>, onError?: (error: Error) => void): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    onError?.(error as Error);
    return false;
  }
}
