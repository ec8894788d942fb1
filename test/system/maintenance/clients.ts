/** Sends a scenario's requests and reports their outcomes to the model. */

import type { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import { lacksSpace, outcomeOf } from "../../../src/harness/load/outcomes.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  type RequestOp,
  type ResponseHeader,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { bytesOf, describeRequest, type Model, Violation } from "./model.ts";
import type { Deletion, Grant, Operation, Put, Renewal, Request, Revocation, Write } from "./steps.ts";

export type Outcome = "acknowledged" | "rejected" | "no space" | "unknown";

/** The number of concurrent clients. */
const CLIENTS = 6;
const NO_LEASE = "requested lease not found";
const NO_SPACE = "database space exceeded";
/** The errors that a valid request may get. */
const EXPECTED_ERRORS = [NO_LEASE, NO_SPACE, "no leader", "too many requests"];

export class Clients {
  readonly outcomes: Record<Outcome, number> = { acknowledged: 0, rejected: 0, "no space": 0, unknown: 0 };
  readonly #client: EtcdClient;
  readonly #model: Model;

  constructor(client: EtcdClient, model: Model) {
    this.#client = client;
    this.#model = model;
  }

  async sendAll(requests: readonly Request[]): Promise<void> {
    const left = [...requests];
    const one = async (): Promise<void> => {
      for (let request = left.shift(); request !== undefined; request = left.shift()) await this.send(request);
    };
    await Promise.all(Array.from({ length: CLIENTS }, one));
  }

  async send(request: Request): Promise<Outcome> {
    const outcome = await this.#send(request);
    this.outcomes[outcome]++;
    return outcome;
  }

  async #send(request: Request): Promise<Outcome> {
    const atMs = nodeClock.monotonicMs();
    this.#model.sent(request);
    try {
      if (request.kind === "write" || request.kind === "revoke") {
        const { header } = await this.#change(request);
        this.#model.acknowledged(request, header?.revision ?? 0);
      } else {
        const { ttl } = await this.#grantOrRenew(request);
        if (ttl > 0) this.#model.leaseExtended(request.lease, atMs + ttl * 1000);
        else this.#model.rejected(request, "no lease", nodeClock.monotonicMs());
      }
      return "acknowledged";
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      // "No space" is a definite failure in etcd-ts. Go etcd applies the write that fills its store and still fails it.
      if (outcomeOf(error) === "unknown" && !lacksSpace(error)) return "unknown";
      if (error.reached && !EXPECTED_ERRORS.some((text) => error.message.includes(text)))
        throw new Violation(`${describeRequest(request)} was rejected: ${error.message}`);
      const because = error.message.includes(NO_LEASE) ? "no lease" : "another reason";
      this.#model.rejected(request, because, nodeClock.monotonicMs());
      return error.message.includes(NO_SPACE) ? "no space" : "rejected";
    }
  }

  #grantOrRenew(request: Grant | Renewal): Promise<{ readonly ttl: number }> {
    const { lease } = this.#client;
    const id = BigInt(request.lease);
    return request.kind === "renew" ? lease.keepAliveOnce(id) : lease.grant({ id, ttl: request.ttlSeconds });
  }

  #change(request: Write | Revocation): Promise<{ readonly header: ResponseHeader | null }> {
    const { kv, lease } = this.#client;
    if (request.kind === "revoke") return lease.revoke(BigInt(request.lease));
    const { when, operations, otherwise } = request;
    const [only] = operations;
    if (when === null && operations.length === 1 && only !== undefined)
      return only.kind === "put" ? kv.put(putOf(only)) : kv.deleteRange(deletionOf(only));
    const compare = when === null ? [] : [comparisonOf(when)];
    return kv.txn({ compare, success: operations.map(requestOf), failure: otherwise.map(requestOf) });
  }
}

function putOf({ key, value, lease }: Put): PutRequest {
  return PutRequest.create({ key: Buffer.from(key), value: bytesOf(value), lease: BigInt(lease) });
}

function deletionOf({ key, end }: Deletion): DeleteRangeRequest {
  return DeleteRangeRequest.create({ key: Buffer.from(key), rangeEnd: Buffer.from(end) });
}

function requestOf(operation: Operation): RequestOp {
  if (operation.kind === "put") return { request: { kind: "requestPut", value: putOf(operation) } };
  return { request: { kind: "requestDeleteRange", value: deletionOf(operation) } };
}

/** A key that does not exist has version 0. */
function comparisonOf({ key, exists }: NonNullable<Write["when"]>): Compare {
  const result = exists ? CompareResult.GREATER : CompareResult.EQUAL;
  const targetUnion = { kind: "version", value: 0 } as const;
  return Compare.create({ key: Buffer.from(key), result, target: CompareTarget.VERSION, targetUnion });
}
