/** Generates the requests whose authorization is checked. */
import type { Prng } from "../../../../../base/prng.ts";
import type { Call, PutCall, TxnCall } from "../../../../model/calls.ts";
import {
  type ClusterKind,
  LEASE_REQUESTS,
  type LeaseKind,
  type SentKind,
  type SentRequest,
} from "../../../../model/permissions.ts";
import { type ApiSpace, spanOf } from "../space.ts";
import type { GuardedKeys } from "./keys.ts";

/** The number of transactions around an operation. */
const DEPTHS = [0, 0, 1, 1, 2, 3] as const;
/** Only the sweep sends the other requests without a key: some are slow, and Status can crash a leaving Go member. */
const DURING_LOAD: readonly ClusterKind[] = [
  "compact",
  "snapshot",
  "hash",
  "hash-kv",
  "user-list",
  "user-grant-role",
  "members",
  "alarms",
];

/** At most one part of a request is forbidden: a store that overlooks one would still deny the request for another. */
export class GuardedGenerator {
  readonly #keys: GuardedKeys;
  readonly #space: ApiSpace;
  readonly #prng: Prng;

  constructor(keys: GuardedKeys, space: ApiSpace, prng: Prng) {
    this.#keys = keys;
    this.#space = space;
    this.#prng = prng;
  }

  request(): SentRequest {
    const prng = this.#prng;
    const key = this.#keys.randomKey(prng);
    const share = prng.float();
    if (share < 0.08) return this.#afterPermittedPut(this.#operation());
    if (share < 0.6) return this.#wrapped(this.#operation(), true);
    if (share < 0.72) return { kind: prng.pick(["watch", "watch", "range-stream"]), ...this.#keys.randomRange(prng) };
    if (share < 0.84)
      return { kind: prng.pick(["watch", "watch", "watch", "range-stream", "range", "delete"]), key, rangeEnd: "\0" };
    // No such lock or election exists, so these two change nothing.
    if (share < 0.87) return { kind: "unlock", key: `${key}/lock` };
    if (share < 0.9) return { kind: "election-leader", ...spanOf(`${key}/`) };
    return { kind: prng.pick(DURING_LOAD) };
  }

  /** The simplest requests of a kind. If it names keys, the restricted user may send the first but not the second. */
  plainRequests(kind: Exclude<SentKind, LeaseKind>): readonly SentRequest[] {
    const { home, forbidden, all } = this.#keys;
    const keys = [home, forbidden];
    switch (kind) {
      case "range":
      case "range-stream":
      case "watch":
        return keys.map((key) => ({ kind, key }));
      case "put":
        return keys.map((key) => ({ ...this.put(), key }));
      case "txn":
        return keys.map((key) => ({ kind, compare: [], success: [{ ...this.put(), key }], failure: [] }));
      case "delete":
      case "unlock":
        return keys.map((key) => ({ kind, key: `${key}/lock` }));
      case "lock":
      case "election-campaign":
      case "election-proclaim":
      case "election-leader":
      case "election-resign":
        return keys.map((key) => ({ kind, ...spanOf(`${key}/`) }));
      case "election-observe":
        // An election without a leader sends nothing, so this one has all keys, among them that of the earlier put.
        return [{ kind, ...all }];
      default:
        return [{ kind }];
    }
  }

  /** One of `plainRequests` with new values, since the checker tells writes apart by them. */
  again(request: SentRequest): SentRequest {
    const renewed = (call: Call): Call => (call.kind === "put" ? { ...call, value: this.#space.newValue() } : call);
    if (request.kind === "txn") return { ...request, success: request.success.map(renewed) };
    return request.kind === "put" ? renewed(request) : request;
  }

  /** A put with the lease is in the branch that is taken, so that its success shows that the lease existed. */
  leaseRequest(lease: string): SentRequest {
    if (this.#prng.below(3) > 0) return { kind: this.#prng.pick(LEASE_REQUESTS), lease };
    return this.#wrapped({ ...this.put(), key: this.#keys.home, lease }, false);
  }

  put(): PutCall {
    return { kind: "put", key: this.#keys.randomKey(this.#prng), value: this.#space.newValue() };
  }

  #operation(): Call {
    const prng = this.#prng;
    const range = this.#keys.randomRange(prng);
    const previous = prng.pick([{}, { prevKv: true }]);
    switch (prng.pick(["range", "put", "put", "delete", "compare"] as const)) {
      case "range": {
        const option = prng.pick([{}, { serializable: true }, { countOnly: true }, { keysOnly: true }, { limit: 1 }]);
        return { kind: "range", ...range, ...option };
      }
      case "put": {
        const option = prng.pick([{}, {}, { ignoreLease: true }, { ignoreValue: true, value: "" }]);
        return { ...this.put(), ...previous, ...option };
      }
      case "delete":
        return { kind: "delete", ...range, ...previous };
      case "compare": {
        const compared = prng.pick([
          { target: prng.pick(["version", "create", "mod"] as const), operand: 0 },
          { target: prng.pick(["value", "lease"] as const), operand: "" },
        ]);
        const compare = [{ ...range, result: ">", ...compared }] as const;
        return { kind: "txn", compare, success: this.#padding(), failure: [] };
      }
    }
  }

  /** If the operation is denied, the put before it must have no effect either. */
  #afterPermittedPut(operation: Call): TxnCall {
    return { kind: "txn", compare: [], success: [{ ...this.put(), key: this.#keys.home }, operation], failure: [] };
  }

  #wrapped(operation: Call, maySkip: boolean): Call {
    let call = operation;
    for (let depth = this.#prng.pick(DEPTHS); depth > 0; depth--) call = this.#txnAround(call, maySkip);
    return call;
  }

  #txnAround(call: Call, maySkip: boolean): TxnCall {
    const branch = [...this.#padding(), call, ...this.#padding()];
    if (this.#prng.below(2) === 0) return { kind: "txn", compare: [], success: branch, failure: [] };
    // No version is below 0, so "<" always takes the failure branch, and ">" only while the key is missing.
    const result = maySkip ? this.#prng.pick(["<", ">"] as const) : "<";
    const compare = [{ key: this.#keys.home, target: "version", result, operand: 0 }] as const;
    return { kind: "txn", compare, success: this.#padding(), failure: branch };
  }

  /** Sometimes a permitted operation, since a store may check only the first or the last of a branch. */
  #padding(): Call[] {
    return this.#prng.below(3) === 0 ? [{ kind: "range", key: this.#keys.home }] : [];
  }
}
