/**
 * Decides which requests may be sent to a cluster that is not disposable. It is an allow list that every request
 * passes, so a row that is marked wrongly fails instead of touching the cluster.
 */
import { prefixEnd } from "../../base/bytes.ts";
import type { RequestOp, TxnRequest, WatchRequest } from "../../proto/gen/etcdserverpb.ts";
import { Election, Health, KV, Lease, Lock, Maintenance, Watch } from "../../proto/gen/rpc.ts";
import type { LeaderKey } from "../../proto/gen/v3electionpb.ts";

/** The fields by which a request names keys and leases. */
interface Names {
  readonly key?: Uint8Array;
  readonly name?: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly lease?: bigint;
}

const pathsOf = (...methods: readonly { readonly path: string }[]): ReadonlySet<string> =>
  new Set(methods.map(({ path }) => path));

const HARMLESS = pathsOf(Maintenance.Status, Health.Check);
const ON_KEYS = pathsOf(
  ...[KV.Range, KV.RangeStream, KV.Put, KV.DeleteRange],
  ...[Lock.Lock, Lock.Unlock, Election.Campaign, Election.Leader, Election.Observe],
);
const ON_LEASE = pathsOf(Lease.LeaseRevoke, Lease.LeaseKeepAlive, Lease.LeaseTimeToLive);
const ON_LEADER = pathsOf(Election.Proclaim, Election.Resign);

/** The keys and leases that belong to one conformance run. */
export class Scope {
  readonly prefix: string;
  /** The leases that the run was granted, and the random IDs that it uses as unknown leases. */
  readonly leases: Set<bigint> = new Set();
  readonly #start: Uint8Array;
  readonly #end: Uint8Array;

  constructor(prefix: string) {
    this.prefix = prefix;
    this.#start = Buffer.from(prefix);
    this.#end = prefixEnd(this.#start);
  }

  /** Whether a request to the gRPC method `path` reads and writes nothing but the run's own keys and leases. */
  allows(path: string, request: unknown): boolean {
    if (HARMLESS.has(path) || path === Lease.LeaseGrant.path) return true;
    if (ON_KEYS.has(path)) return this.#owns(request as Names);
    if (ON_LEASE.has(path)) return this.leases.has((request as { readonly id: bigint }).id);
    if (ON_LEADER.has(path)) return this.#owns((request as { readonly leader: LeaderKey | null }).leader ?? {});
    if (path === KV.Txn.path) return this.#ownsTxn(request as TxnRequest);
    if (path !== Watch.Watch.path) return false;
    const { requestUnion } = request as WatchRequest;
    return requestUnion?.kind !== "createRequest" || this.#owns(requestUnion.value);
  }

  #ownsTxn({ compare, success, failure }: TxnRequest): boolean {
    const ownsOperation = ({ request }: RequestOp): boolean =>
      request !== null && (request.kind === "requestTxn" ? this.#ownsTxn(request.value) : this.#owns(request.value));
    return compare.every((one) => this.#owns(one)) && [...success, ...failure].every(ownsOperation);
  }

  #owns({ key, name, rangeEnd = new Uint8Array(), lease = 0n }: Names): boolean {
    const keys = [key, name].filter((one) => one !== undefined);
    const isInside = (bytes: Uint8Array): boolean =>
      Buffer.compare(bytes, this.#start) >= 0 && Buffer.compare(bytes, this.#end) < 0;
    const endsInside = rangeEnd.length === 0 || isInside(rangeEnd) || Buffer.compare(rangeEnd, this.#end) === 0;
    return keys.length > 0 && keys.every(isInside) && endsInside && (lease === 0n || this.leases.has(lease));
  }
}
